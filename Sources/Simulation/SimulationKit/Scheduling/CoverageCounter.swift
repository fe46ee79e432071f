/// Coverage counters: events that occur in a run without being injected. They do not affect the
/// run.
package enum CoverageCounter: String, CaseIterable, Sendable {
    case start
    /// A machine's clock is too fast or too slow.
    case wrongClock
    case leader
    /// A log was truncated.
    case logCut
    /// A leader read entries for a follower from its WAL.
    case logRead
    /// Applying or a watch paused for a cold page cache.
    case prefetch
    /// A corrupt WAL was detected, so its member is lost.
    case lostMember
    case memberAdded
    case memberPromoted
    case memberRemoved
    /// A follower needs a snapshot.
    case snapshotOrdered
    /// A snapshot file was written and its transfer began.
    case snapshotSent
    /// The connection broke during a snapshot transfer.
    case snapshotCutOff
    /// A snapshot was rejected or could not be persisted.
    case snapshotRefused
    /// A snapshot arrived too late to be useful.
    case snapshotUnwanted
    /// Raft accepted a snapshot.
    case snapshotTaken
    /// A running member was reopened from a snapshot.
    case snapshotOpened
    /// A process started from a snapshot that it had accepted before exiting.
    case snapshotRecovered
    case watchBegun
    /// A watch resumed on another connection or member.
    case watchResumed
    /// A watch's next revision was compacted.
    case watchCompacted
    case watchEvent
    case watchProgress
    /// A client stopped reading, so its watch stream filled up.
    case watchStalled
    /// A batch of history was read for lagging watchers.
    case watchSlice
    case leaseGranted
    case leaseRenewed
    case leaseRevoked
    case leaseExpired
    /// The remaining TTLs of leases were written to the log.
    case leaseCheckpoint
    /// A follower kept proposals in its queue because its leader seemed to be down.
    case proposalHeld
    /// A proposal failed before its timeout because its leader was replaced.
    case proposalStranded
    /// A member refused a put or a deletion because its index was full.
    case proposalLackedMemory
    /// A backend got an empty batch, to give space back.
    case committedForUpkeep
    /// A member applied an entry that only other members had synced.
    case appliedBeforeSync
    /// A leader transferred leadership because of its slow disk.
    case slowLeaderMoved
    /// A member with a stalled disk fell behind the others.
    case clientsSentAway
    /// A follower campaigned at once, because its leader refused a connection.
    case campaignedOnRefusal
    /// A call was offered to a member that had not caught up since its start.
    case callBeforeCatchUp
    case linearizabilityChecked
    /// The check gave up without a verdict.
    case linearizabilityUndecided

    // Counters of the operator world. A step's counter is named after the event that reports the
    // step.

    case stepBootstrapped
    /// The record was rebuilt from the members' copies.
    case stepRecordRebuilt
    case stepStartWithdrawn
    case stepMemberRestarted
    /// A hung member was stopped for a restart.
    case stepMemberStopping
    case stepMembersStopping
    case stepMemberGivenUp
    case stepMemberKept
    case stepMemberRemoved
    case stepMemberDiscarded
    /// Trash was purged from a full disk.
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
    /// The number of voters reached `spec.replicas`.
    case stepScaled
    /// A user's command was persisted.
    case stepOrdered
    /// The cluster was marked for deletion because its spec was missing for long.
    case stepLatched
    case stepDiscarded
    /// Reconciles of a paused cluster.
    case passPaused
    case passHibernated
    /// Reconciles that warned `CompactionDisabled`.
    case passUncompacted
    /// The history of a database near its quota was compacted.
    case historyCompacted
    /// A `down` command was confirmed.
    case keptDown
    /// A write was lost together with every member that had it.
    case writeForgiven
    /// A user approved a recovery.
    case consented
    /// Absent data was put back while its member was still in the record.
    case dataReturned
    case stepRestoreBegun
    /// A restored cluster replaced the previous one.
    case restored
    /// A snapshot with authentication had other passwords than the cluster that restored it.
    case restoredWithOtherPasswords
    /// A seed was built as one of several.
    case seedBuiltTogether
    case seedLost
    case oneSeedKept
    /// The operator accepted a user's request to replace a member.
    case replacementGranted
    case replacementRefused
    /// A recovery or restore put its seeds at another address or port.
    case seedsMoved
    /// A member that did not serve was given the spec's settings.
    case settingsCorrected
    /// The user stopped a member that the operator did not dare to, as the status advised.
    case stoppedAsAdvised
    /// An operator that was wrongly denied access restarted a member after an edit.
    case restartedInLockout
    /// A run ended with the status reporting a deleted database that only a user can save.
    case stoppedForDeletedDatabase
    /// A recovery chose a member with damaged data as its survivor.
    case damageSalvaged
    /// That data lacked a damaged record.
    case damagedRecordDropped
    /// The user raised the quota, as a halted change of engine or adoption advised.
    case quotaRaisedAsAdvised
    /// A member finished receiving a snapshot that took longer than `replaceAfter`.
    case slowSnapshotReceived
    /// A member had no room for a snapshot, for longer than its replacement would have waited.
    case snapshotLackedRoom

    // Counters of the Kubernetes world only.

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
    /// The Pods of stopped members were deleted to make room for a seed.
    case roomMade
    /// A follower was removed to make room for a seed.
    case followerGivenUp
    case absentMemberLeftBehind
    case copyFilled
    case copyEmptied
    /// Another workload took the room of that follower.
    case freedRoomTaken
    /// Seeds took an edited image or Pod settings during a switch.
    case seedsCorrected
    /// A rebuilt cluster began with a user locked out, because its Secret could not be read.
    case userLockedOut
    /// A member was added while the new Pod of another would have found no node.
    case movedByReplacement
    /// A new member's Pod was scheduled beside that of the member that it replaces.
    case successorSharedNode
    /// The user corrected the spec, as a stalled cluster's status advised.
    case specCorrected
    case capacityAdded
    case nodeUncordoned
    /// The user made anti-affinity preferred.
    case sharingAllowed
    /// The user asked to replace a member whose successor had no room.
    case predecessorRemovedFirst
    /// The user installed a driver, or chose another storage class.
    case volumeProvided
    case accountProvided
    case podInspected
    case stalledMemberReplaced
    case adoptionCompleted
    case adoptionCanceled
    /// A Pod of an adopted StatefulSet added its member again.
    case originalRejoined
    /// The run ended with a cluster that cannot be healed, and a status that says why.
    case endedBlocked

    // Rare situations on Kubernetes. Each has a pinned seed, whose name describes it.

    case lateNodeRolledBack
    case onlyMemberRolledBackToGrow
    case sidecarRemovedOnProbation
    case restoreLostWithoutSource
    case restoreFoundNoNode
    case restoreLackedWorkVolume
    case seedTiedToFullNode
    case seedBlockedBesideUnscheduled
    case quorumLostBesideUnscheduled
    case unusedWorkVolumeLost
    case unusedClaimDeleted
    case imageLostInRecovery
    case imageLostInRefusedRestore
    case imageLostInHeldMove
    case imageLostOnLastData
    case imageLostOnRemovedMember
    case imageLostOnLeavingVoter
    case poolChangedBeforeScheduling
    case poolChangedWithoutQuorum
    case poolChangedForDownLearner
    case newMemberVolumeLost
    case newMemberKeptOldPod
    case newMemberHalfDropped
    /// A member got the operator's image while another still ran one below the floor.
    case podRenewedBelowFloor
    case upgradedAsAdvised
    /// A rollback gave a member 0.6.0 again, which refused its converted data.
    case convertedDataRefused

    // Counters of the sites world.

    case stepBackupTaken
    case stepStandbyLoaded
    case stepAuthenticationEnabled
    case stepAuthenticationDisabled
    case stepUserChanged
    case stepDowngradeEnabled
    case segmentStored
    /// A job used a segment that it had requested early.
    case segmentReadAhead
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
    /// The operator changed a user that had matched its declaration at the last rebuild.
    case accessCheckedAfterSwitch
    /// The delta log copied users and roles that had changed.
    case usersLogged
    /// A replay of the delta log dropped history.
    case replayCompacted
    /// A long delta log led to a full backup.
    case extraBackupTaken
    case standbyCopied
    /// A rebuilt cluster started without the leases of its data.
    case leasesRevoked
    /// A promotion said that nothing was lost.
    case lossRuledOut
    /// A superseded cluster reported its state.
    case supersededReported
    case nameTakenOver
    /// A user gave a standby the stores that its source had moved to.
    case standbyRedirected
    /// A user gave a second standby the name of the one that was promoted.
    case standbyRenamed
    /// A standby was promoted for a rehearsal, while its source went on.
    case drillPromoted
    /// A standby that reads a late replica stated its lag.
    case lateLagChecked
    /// A machine was reverted to before one of its rebuilds.
    case timelineForgotten
    /// A user took a backup of a reverted cluster, and asked to restore it.
    case revertRepaired
    /// A cluster restored itself after its standby had been promoted.
    case oldPrimaryRestored
    /// The operator deleted a cluster that had the primary's name.
    case rivalDeleted

    // Rare situations of sites. Each has a pinned seed, whose name describes it.

    case joinedAfterVersionRose
    case restoreLostBeforeStart
    case rivalRestoredFromSource
    case rebuiltBeforeUsersLoaded
    case rebuiltBesideBrokenUser
    case operatorStartedWithoutUserFile
    case firstServedWithoutUserFile
    case userFileEmptiedAfterRemoval
    case timelineNamedWithGap
    case timelineNamedBeforeBackup
    case timelineBegunUnencrypted
    case decryptedBesideRival
    case decryptedWithUnsavedWrites
    case segmentReplacedInStandby
    case standbyBegunBesideEmptyCluster
    case promotedWithoutFirstBackup
    case stopAnnouncedAfterSwitchover
    case revertedWithoutLog
    case standbyRevertedToOldSource
    case branchesInTwoStores
    case rangeBeganAtClockStep
    case clockSetBackInOutage

    // Counters of the sites world while days pass.

    case fullStoreFreed
    case restoreTrashPurged
    case lostSiteExpired
    /// The status warned of an earlier cluster's backups.
    case leftoversReported
    /// A standby was promoted under its source's name and store, and both kept running.
    case practiceAged

    // Counters of the sites world with an external etcd.

    /// A timeline began because the etcd was restored or recreated.
    case externalTimelineBegun
    /// The operator recorded a member at an address that its spec does not name.
    case externalMemberFound
    /// A job's watch began at a compacted revision.
    case externalWatchCompacted
    /// A job read the saved keys, because the etcd had compacted the saved changes.
    case externalKeysCompared
    /// A restore left no evidence, and its data followed a gap in the same timeline.
    case externalRestoreUnnoticed
    /// A user corrected the endpoints of an etcd that the operator had lost.
    case externalEndpointsEdited
    /// A standby kept its data until a user named the etcd's new timeline.
    case externalTimelineNamed
    /// The user accepted an etcd that does not continue its backups.
    case externalTakenOver
    /// The latest point was exported, and compared with the etcd's data.
    case externalPointChecked
    case externalPromotionChecked
    case externalDefragmented
    case externalLeaderMoved
    /// The operator found the lock for defragmentation taken.
    case externalLockTaken
    /// A user compacted the etcd, as the status advised.
    case externalCompactedAsAdvised
    case externalAlarmCleared

    /// The counters of the members and core worlds.
    package static let ofMembers = Array(allCases.prefix { $0 != .stepBootstrapped })
    package static let ofOperators = Array(
        allCases.dropFirst(ofMembers.count).prefix { $0 != .podEvicted }
    )
    package static let ofKubernetes: [CoverageCounter] = {
        let shared: [CoverageCounter] = [
            .stepBootstrapped, .stepRecordRebuilt, .stepMemberRestarted, .stepMemberGivenUp,
            .stepMemberRemoved, .stepMemberDiscarded, .stepTrashPurged, .stepLearnerAdded,
            .stepMemberPromoted, .stepLeaderMoved, .stepRecoveryBegun, .stepRecoveryCancelled,
            .stepSurvivorChosen, .stepSalvaged, .stepSeedBuilt, .stepRecovered, .stepMemberUpdated,
            .stepRolledOut, .stepScaled, .writeForgiven, .stepRestoreBegun, .restored,
            .seedBuiltTogether, .seedLost, .oneSeedKept, .replacementGranted, .replacementRefused,
            .rebuiltWithAuthentication, .deletedUserLeftOut, .declaredUserWritten,
            .accessCheckedAfterSwitch, .settingsCorrected, .stoppedAsAdvised, .stepRolledBack,
            .consented, .dataReturned,
        ]
        return shared
            + Array(
                CoverageCounter.allCases.drop { $0 != .podEvicted }.prefix {
                    $0 != .stepBackupTaken
                }
            )
    }()
    package static let ofSites: [CoverageCounter] = {
        let shared: [CoverageCounter] = [
            .stepRecoveryBegun, .stepRolledOut, .stepMemberGivenUp, .seedBuiltTogether, .seedLost,
            .oneSeedKept, .historyCompacted,
        ]
        return shared + Array(CoverageCounter.allCases.drop { $0 != .stepBackupTaken })
    }()
}
