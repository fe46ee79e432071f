extension Step {
    /// The stable name of the step's type, as stored in the journal. Programs match on it, so a
    /// released name never changes.
    package var kind: String {
        switch self {
        case .allocate: "AllocateCluster"
        case .adopt: "AdoptCluster"
        case .setAdoptionStage: "SetAdoptionStage"
        case .retirePod: "RetirePod"
        case .rebuildRecord: "RebuildRecord"
        case .begin: "BeginBootstrap"
        case .start: "StartMember"
        case .resetFailedStart: "ResetFailedStart"
        case .markBootstrapped: "CompleteBootstrap"
        case .stop: "StopMembers"
        case .setDesiredState: "SetDesiredState"
        case .discard: "TrashCluster"
        case .markForRemoval: "MarkForRemoval"
        case .cancelRemoval: "CancelRemoval"
        case .restart: "RestartMember"
        case .moveLeader: "MoveLeader"
        case .remove: "RemoveMember"
        case .trash: "TrashMember"
        case .purge: "PurgeTrash"
        case .putAside: "MoveDirectoryAside"
        case .putBack: "MoveDirectoryBack"
        case .allocateMember: "AllocateMember"
        case .addLearner: "AddLearner"
        case .recordLearner: "RecordLearner"
        case .promote: "PromoteLearner"
        case .recordVoter: "RecordVoter"
        case .compareHashes: "CompareHashes"
        case .compact: "Compact"
        case .defragment: "Defragment"
        case .disarm: "DisarmAlarms"
        case .enableAuthentication: "EnableAuthentication"
        case .updateRootUsers: "UpdateRootUsers"
        case .disableAuthentication: "DisableAuthentication"
        case .beginRollout: "BeginRollout"
        case .enableDowngrade: "EnableDowngrade"
        case .cancelDowngrade: "CancelDowngrade"
        case .update: "UpdateMember"
        case .reconfigure: "ReconfigureMember"
        case .markUpdated: "MarkUpdated"
        case .rollBack: "RollBackMember"
        case .haltRollout: "HaltRollout"
        case .finishRollout: "CompleteRollout"
        case .reserveSeed: "ReserveSeedMember"
        case .prepareSeed: "PrepareSeedMember"
        case .releaseSeed: "ReleaseSeedMember"
        case .makeRoom: "MakeRoom"
        case .releaseReplacedMembers: "ReleaseReplacedMembers"
        case .beginRestore: "BeginRestore"
        case .beginRecovery: "BeginRecovery"
        case .cancelRecovery: "CancelRecovery"
        case .chooseSurvivor, .deferSalvage: "SelectSurvivor"
        case .salvage, .saveReplacedData: "SnapshotSurvivor"
        case .abandonSurvivor: "AbandonSurvivor"
        case .skipSalvage, .skipReplacedData: "SkipSafetyBackup"
        case .dropRestore: "DropRestore"
        case .buildSeed: "CreateSeedMember"
        case .retireOld: "RetireOldMembers"
        case .stageStandby: "UpdateStandby"
        case .promoteStandby: "PromoteStandby"
        }
    }

    /// The member that the step acts on: its name, or its ID for `remove`. Several names are
    /// separated by commas. Nil for a step on the cluster as a whole.
    package var target: String? {
        switch self {
        case .start(let member, _), .resetFailedStart(let member), .markForRemoval(let member, _),
            .cancelRemoval(let member), .restart(let member), .moveLeader(let member),
            .trash(let member), .putAside(let member, _), .putBack(let member, _),
            .addLearner(let member), .recordLearner(let member, _), .promote(let member),
            .recordVoter(let member), .defragment(let member), .update(let member),
            .reconfigure(let member, _), .markUpdated(let member), .rollBack(let member, _),
            .retirePod(let member):
            member
        case .remove(let id): "\(id)"
        case .chooseSurvivor(let member): member
        case .stop(let members), .makeRoom(let members): members.joined(separator: ",")
        case .allocate, .adopt, .rebuildRecord, .begin, .markBootstrapped, .setDesiredState,
            .discard, .purge, .allocateMember, .compareHashes, .compact, .disarm, .beginRollout,
            .haltRollout, .finishRollout, .beginRestore, .beginRecovery, .cancelRecovery, .salvage,
            .abandonSurvivor, .skipSalvage, .dropRestore, .buildSeed, .retireOld, .saveReplacedData,
            .skipReplacedData, .enableAuthentication, .updateRootUsers, .disableAuthentication,
            .reserveSeed, .prepareSeed, .releaseSeed, .releaseReplacedMembers, .deferSalvage,
            .enableDowngrade, .cancelDowngrade, .setAdoptionStage, .stageStandby, .promoteStandby:
            nil
        }
    }
}
