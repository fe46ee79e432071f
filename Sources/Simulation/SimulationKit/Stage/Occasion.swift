/// What comes about in a run without being injected. Its counts show what runs get to; nothing
/// depends on them.
package enum Occasion: String, CaseIterable, Sendable {
    /// A process has started.
    case start
    /// A machine's clock is too fast or too slow.
    case wrongClock
    /// A node has begun to lead.
    case leader
    /// A log was cut off.
    case logCut
    /// A damaged log was noticed; its member is lost.
    case lostMember
    case memberAdded
    case memberPromoted
    case memberRemoved
    /// A follower needs a snapshot.
    case snapshotOrdered
    /// Its file is written, and begins to be sent.
    case snapshotSent
    /// The connection broke before all of it had arrived.
    case snapshotCutOff
    /// It was refused, or could not be written down.
    case snapshotRefused
    /// It came too late to be of use.
    case snapshotUnwanted
    /// Raft has taken it.
    case snapshotTaken
    /// A running member was opened anew with it.
    case snapshotOpened
    /// A process started with a snapshot that was taken before its end.
    case snapshotRecovered
    /// A watch was begun.
    case watchBegun
    /// It goes on with another connection, or another member.
    case watchResumed
    /// What it would be told next was compacted.
    case watchCompacted
    case watchEvent
    /// It was told how far it has come.
    case watchProgress
    /// A client did not take what was sent, so that its stream was full.
    case watchStalled
    /// A slice of history was read for those who were behind.
    case watchSlice
    case leaseGranted
    case leaseRenewed
    /// By a leader that had been replaced and did not know it.
    case leaseRenewedInVain
    case leaseRevoked
    case leaseExpired
    /// What was left of leases was noted in the log.
    case leaseCheckpoint
    /// A follower kept proposals in its queue because its leader seemed to be down.
    case proposalHeld
    /// A proposal failed before its timeout because its leader was replaced.
    case proposalStranded
    /// A member applied an entry that only other members had synced.
    case appliedBeforeSync
    /// A leader handed over because of its disk.
    case slowLeaderMoved
    /// A member with a stalled disk fell behind the others.
    case clientsSentAway

    // What comes about in the operator's world. A step is named after the event by which the
    // operator tells that it has made it.

    case stepBootstrapped
    /// The record was put together from the members' copies.
    case stepRecordRebuilt
    case stepStartWithdrawn
    case stepMemberRestarted
    /// One that hangs, so that it is started again.
    case stepMemberStopping
    case stepMembersStopping
    case stepMemberGivenUp
    case stepMemberKept
    case stepMemberRemoved
    case stepMemberDiscarded
    /// What somebody had left behind went from a full disk.
    case stepTrashPurged
    case stepMemberPlanned
    case stepLearnerAdded
    case stepMemberPromoted
    case stepDirectoryPutBack
    case stepLeaderMoved
    case stepCompacted
    case stepDefragmented
    case stepAlarmTakenBack
    case stepRecoveryBegun
    case stepRecoveryCancelled
    case stepSurvivorChosen
    case stepSalvaged
    case stepSeedBuilt
    case stepRecovered
    case stepRolloutBegun
    case stepMemberUpdated
    case stepLaunchCorrected
    case stepRolledBack
    case stepRolloutHalted
    case stepRolledOut
    /// As many members vote as are declared.
    case stepScaled
    /// An order was written down.
    case stepOrdered
    /// Deletion, because the spec was gone for long.
    case stepLatched
    case stepDiscarded
    /// Passes in which the spec said so.
    case passPaused
    case passHibernated
    /// An order to stop was answered as done.
    case keptDown
    /// A write was lost with all that knew of it.
    case writeForgiven
    /// Somebody has agreed to a recovery.
    case consented
    case stepRestoreBegun
    /// A cluster that goes back to a snapshot has taken the place of the one before.
    case restored
    /// A member was built beside others; it was lost before it ran; a rebuild fell back to one.
    case seedBuiltTogether
    case seedLost
    case oneSeedKept
    /// The gate allowed a user's request to replace a member.
    case replacementGranted
    case replacementRefused

    // What comes about only on Kubernetes.

    case podEvicted
    case evictionRefused
    /// A voter was evicted that no PDB selected, such as one that had just been promoted.
    case uncoveredVoterEvicted
    /// A serving voter was out of the client Service when the operator stopped or removed it.
    case leftServiceFirst
    /// An agent refused an order because it had received a later one.
    case staleOrderRefused
    /// A deposed operator sent an order or a mutating request.
    case deposedLeaderActed
    case operatorSuperseded
    case rollbackDetected
    /// An agent restarted its member while no operator was in contact.
    case unattendedRestart
    /// A write was acknowledged on a node that the operator could not reach.
    case writeBehindPartition
    case memberDeclaredLost
    case nodeOutOfService
    /// Stopped members gave up their Pods for a seed.
    case roomMade
    /// Seeds took an edited image or Pod settings during a switch.
    case seedsCorrected
    /// A rebuilt cluster began with a user locked out, because its Secret could not be read.
    case userLockedOut
    /// A rollout turned to replacing members, because their volumes could not follow.
    case movedByReplacement
    /// The user followed this remedy of a stalled cluster.
    case specCorrected
    case capacityAdded
    case stalledMemberReplaced
    case adoptionCompleted
    case adoptionCanceled
    /// A Pod of an adopted StatefulSet added its member again.
    case originalRejoined
    /// The run ended with a cluster that cannot be healed, and a status that says why.
    case endedBlocked

    // In the world of sites.

    case stepBackupTaken
    case stepStandbyLoaded
    case stepAuthenticationEnabled
    case stepAuthenticationDisabled
    case stepUserChanged
    case stepDowngradeEnabled
    case segmentStored
    /// The second of two stores got a backup.
    case secondStoreWritten
    /// The data was checked after a requested restore.
    case restoreChecked
    /// The data was checked after an automatic restore.
    case dataLossChecked
    case promotionChecked
    case rewindChecked
    /// A rebuilt cluster required authentication from its first request.
    case rebuiltWithAuthentication

    /// A timeline without a backup was rebuilt from its origin and its delta log.
    case originRepeated
    /// A user had to say which timeline a standby follows.
    case timelineNamed
    /// A promotion said that it may lack changes.
    case promotionWarned
    /// A user that only the source had declared survived a promotion.
    case userKept
    /// A rebuilt cluster lacked a user of its data, because the operator had deleted it.
    case deletedUserLeftOut
    /// A rebuilt cluster had a declared user that its data lacked, or had with other access.
    case declaredUserWritten
    /// The operator changed a user that a switch had brought as declared.
    case accessCheckedAfterSwitch
    /// The delta log copied users and roles that had changed.
    case usersLogged
    case standbyCopied
    /// A rebuilt cluster started without the leases of its data.
    case leasesRevoked
    /// A promotion said that nothing was lost.
    case lossRuledOut
    /// A replaced cluster said so.
    case supersededReported
    case nameTakenOver
    /// A user gave a standby the stores that its source had moved to.
    case standbyRedirected
    /// A machine was reverted to before one of its rebuilds.
    case timelineForgotten
    /// A user took a backup of a reverted cluster, and asked to restore it.
    case revertRepaired
    /// A cluster restored itself after its standby had been promoted.
    case oldPrimaryRestored
    /// The operator deleted a cluster that had the primary's name.
    case rivalDeleted

    /// Those of the worlds of members.
    package static let ofMembers = Array(allCases.prefix { $0 != .stepBootstrapped })
    package static let ofOperators = Array(
        allCases.dropFirst(ofMembers.count).prefix { $0 != .podEvicted }
    )
    package static let ofKubernetes: [Occasion] = {
        let shared: [Occasion] = [
            .stepBootstrapped, .stepRecordRebuilt, .stepMemberRestarted, .stepMemberGivenUp,
            .stepMemberRemoved, .stepMemberDiscarded, .stepTrashPurged, .stepLearnerAdded,
            .stepMemberPromoted, .stepLeaderMoved, .stepRecoveryBegun, .stepRecoveryCancelled,
            .stepSurvivorChosen, .stepSalvaged, .stepSeedBuilt, .stepRecovered, .stepMemberUpdated,
            .stepRolledOut, .stepScaled, .writeForgiven, .stepRestoreBegun, .restored,
            .seedBuiltTogether, .seedLost, .oneSeedKept, .replacementGranted, .replacementRefused,
            .rebuiltWithAuthentication, .deletedUserLeftOut, .declaredUserWritten,
            .accessCheckedAfterSwitch,
        ]
        return shared
            + Array(Occasion.allCases.drop { $0 != .podEvicted }.prefix { $0 != .stepBackupTaken })
    }()
    package static let ofSites: [Occasion] = {
        let shared: [Occasion] = [
            .stepRecoveryBegun, .stepRolledOut, .stepMemberGivenUp, .seedBuiltTogether, .seedLost,
            .oneSeedKept,
        ]
        return shared + Array(Occasion.allCases.drop { $0 != .stepBackupTaken })
    }()
}
