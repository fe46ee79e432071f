extension Step {
    /// The reason of the event that reports the step; nil if it has none.
    package var eventReason: Reason? {
        switch self {
        case .allocate: .planned
        case .adopt: .adopting
        case .adoptRecord: .recordRebuilt
        case .begin: .bootstrapping
        case .start: .memberRestarted
        case .withdrawLaunch: .startWithdrawn
        case .markBootstrapped: .bootstrapped
        case .stop: .membersStopping
        case .latch: .latched
        case .discard: .discarded
        case .retire: .memberGivenUp
        case .recall: .memberKept
        case .restart: .memberStopping
        case .moveLeader: .leaderMoved
        case .remove: .memberRemoved
        case .trash: .memberDiscarded
        case .purge: .trashPurged
        case .putAside: nil
        case .putBack: .directoryPutBack
        case .enlist: .memberPlanned
        case .addLearner, .adoptLearner: .learnerAdded
        case .promote: .memberPromoted
        case .admit: nil
        case .compareHashes: nil
        case .compact: .compacted
        case .defragment: .defragmented
        case .disarm: .alarmTakenBack
        case .beginRollout: .rolloutBegun
        case .relaunch: .memberStopping
        case .correctLaunch: .launchCorrected
        case .accept: .memberUpdated
        case .rollBack: .rolledBack
        case .haltRollout: .rolloutHalted
        case .finishRollout: .rolledOut
        case .beginRestore: .restoreBegun
        case .beginRecovery: .recoveryBegun
        case .cancelRecovery: .recoveryCancelled
        case .chooseSurvivor: .survivorChosen
        case .salvage: .salvaged
        case .abandonSurvivor: .survivorAbandoned
        case .skipSalvage: .salvageSkipped
        case .dropRestore: .restoreDropped
        case .buildSeed: .seedBuilt
        case .retireOld: .recovered
        }
    }
}
