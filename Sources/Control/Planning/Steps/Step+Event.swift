import ClusterAPI

extension Step {
    /// The reason of the event that reports the step; nil if it has none.
    package var eventReason: Reason? {
        switch self {
        case .allocate: .planned
        case .setAdoptionStage(.complete): .adopted
        case .setAdoptionStage(.canceled): .adoptionCanceled
        case .adopt, .setAdoptionStage, .retirePod: .adopting
        case .rebuildRecord: .recordRebuilt
        case .begin: .bootstrapping
        case .start: .memberRestarted
        case .resetFailedStart: .startWithdrawn
        case .markBootstrapped: .bootstrapped
        case .stop: .membersStopping
        case .setDesiredState: .latched
        case .discard: .discarded
        case .markForRemoval: .memberGivenUp
        case .cancelRemoval: .memberKept
        case .restart: .memberStopping
        case .moveLeader: .leaderMoved
        case .remove: .memberRemoved
        case .trash: .memberDiscarded
        case .purge: .trashPurged
        case .putAside: nil
        case .putBack: .directoryPutBack
        case .allocateMember: .memberPlanned
        case .addLearner, .recordLearner: .learnerAdded
        case .promote: .memberPromoted
        case .recordVoter: nil
        case .compareHashes: nil
        case .compact: .compacted
        case .defragment: .defragmented
        case .disarm: .alarmTakenBack
        case .enableAuthentication: .authenticationEnabled
        case .updateRootUsers: .usersUpdated
        case .disableAuthentication: .authenticationDisabled
        case .beginRollout: .rolloutBegun
        case .enableDowngrade: .downgradeEnabled
        case .cancelDowngrade: .downgradeCanceled
        case .update: .memberStopping
        case .reconfigure: .launchCorrected
        case .markUpdated: .memberUpdated
        case .rollBack: .rolledBack
        case .haltRollout: .rolloutHalted
        case .finishRollout: .rolledOut
        case .reserveSeed, .prepareSeed, .releaseSeed, .makeRoom, .releaseReplacedMembers: nil
        case .beginRestore: .restoreBegun
        case .beginRecovery: .recoveryBegun
        case .cancelRecovery: .recoveryCancelled
        case .chooseSurvivor, .deferSalvage: .survivorChosen
        case .salvage, .saveReplacedData: .salvaged
        case .abandonSurvivor: .survivorAbandoned
        case .skipSalvage, .skipReplacedData: .salvageSkipped
        case .dropRestore: .restoreDropped
        case .buildSeed: .seedBuilt
        case .retireOld: .recovered
        case .stageStandby(let fetched): fetched?.standby?.isSnapshot == true ? .standbyLoaded : nil
        case .promoteStandby: .standbyPromoted
        }
    }
}
