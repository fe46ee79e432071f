package enum RebuildStep: Hashable, Sendable {
    // Before the switch.

    /// Reserve names for the restored cluster's first members.
    case reserveSeed
    /// Release all seeds but the first, or a standby's copies. The other members will join later.
    case keepOneSeed
    /// Build the seeds' data while the cluster serves, with the named member's configuration.
    case prepareSeed(PreparedRestore, like: String)
    /// Delete the seeds' data, which no rebuild needs any more.
    case releaseSeed

    // The switch.
    case beginRestore(PreparedRestore)
    case beginRecovery
    case cancelRecovery
    /// Find out how much of a member's damaged data can be read, from a copy.
    case examineDamage(member: String)
    /// Record the surviving member to take a snapshot of; nil if no member has data.
    case chooseSurvivor(member: String?)
    /// Postpone selecting the survivor and its snapshot until the new cluster serves.
    case deferSalvage
    /// Take a snapshot of the survivor's data.
    case salvage
    /// Return to selecting a survivor, after marking this one as damaged if a reason is given.
    case abandonSurvivor(damage: String?)
    /// Continue a restore without a safety backup.
    case skipSalvage
    /// Continue a recovery from the survivor instead of the newer backup.
    case dropRestore
    /// Delete the Pods of stopped members, so that the seed's Pod can be scheduled.
    case makeRoom(members: [String])
    /// Give the seeds the spec's image and Pod settings.
    case correctSeeds
    /// Record where the seeds listen; nil for the old members' slots.
    case placeSeeds(PortBlock?)
    /// Create the first members of the new cluster, and record that cluster.
    case buildSeed
    /// Record the new cluster with the seeds that were built beforehand.
    case usePreparedSeed
    /// Mark the old members' directories as retired, and move them to the trash.
    case retireOld

    // After the switch.
    /// Make the safety backup of a finished restore from the trash.
    case saveReplacedData(restore: String)
    /// Leave a finished restore without a safety backup.
    case skipReplacedData(restore: String)
    /// Delete the Pods that were kept for a restore's safety backup.
    case releaseReplacedMembers(restore: String)

    // Standby.

    /// Apply what was fetched to a standby's data; with nil, check that data.
    case stageStandby(PreparedRestore?)
    /// Reserve names for the standby's other members, which keep copies of its data.
    case reserveStandbyCopies
    case copyStandby
    /// Turn the standby's data into members' data.
    case promoteStandby

    var label: Step.Label {
        switch self {
        case .reserveSeed:
            ("ReserveSeedMember", nil, "reserve names for the restored cluster's members")
        case .keepOneSeed:
            (
                "KeepOneSeedMember", .oneSeedKept,
                "build one member of the new cluster, and add the others later"
            )
        case .prepareSeed(let prepared, _):
            ("PrepareSeedMember", nil, "build the new members' data from \(prepared.source)")
        case .releaseSeed:
            ("ReleaseSeedMember", nil, "delete the members that were prepared but not used")
        case .beginRestore(let prepared):
            ("BeginRestore", .restoreBegun, "restore the cluster from \(prepared.source)")
        case .beginRecovery:
            ("BeginRecovery", .recoveryBegun, "begin recovery from a surviving member")
        case .cancelRecovery: ("CancelRecovery", .recoveryCancelled, "cancel the recovery")
        case .examineDamage(let name):
            ("ExamineDamagedData", nil, "read what is left of \(name)'s damaged data")
        case .chooseSurvivor(let name?):
            (
                "SelectSurvivor", .survivorChosen,
                "select \(name), the most up-to-date surviving member"
            )
        case .chooseSurvivor(nil):
            ("SelectSurvivor", .survivorChosen, "continue without a surviving member")
        case .deferSalvage:
            ("SelectSurvivor", .survivorChosen, "keep the old members' data for the safety backup")
        case .salvage: ("SnapshotSurvivor", .salvaged, "snapshot the surviving member's data")
        case .abandonSurvivor:
            ("AbandonSurvivor", .survivorAbandoned, "select another surviving member")
        case .skipSalvage:
            ("SkipSafetyBackup", .salvageSkipped, "continue the restore without a safety backup")
        case .dropRestore:
            (
                "DropRestore", .restoreDropped,
                "recover from the surviving member instead of the backup"
            )
        case .makeRoom(let members):
            ("MakeRoom", nil, "give up the Pods of \(members.joined(separator: ", "))")
        case .correctSeeds:
            ("CorrectSeedMembers", nil, "give the new members the spec's image and Pod settings")
        case .placeSeeds(let block?):
            ("PlaceSeedMembers", nil, "give the new members the ports from \(block)")
        case .placeSeeds(nil):
            ("PlaceSeedMembers", nil, "give the new members the old members' addresses")
        case .buildSeed:
            ("CreateSeedMember", .seedBuilt, "create the first members of the new cluster")
        case .usePreparedSeed:
            (
                "CreateSeedMember", .seedBuilt,
                "switch to the members that were prepared for the restore"
            )
        case .retireOld: ("RetireOldMembers", .recovered, "retire the old members' directories")
        case .saveReplacedData(let id):
            ("SnapshotSurvivor", .salvaged, "snapshot the data that restore \(id) replaced")
        case .skipReplacedData(let id):
            ("SkipSafetyBackup", .salvageSkipped, "leave restore \(id) without a safety backup")
        case .releaseReplacedMembers(let id):
            ("ReleaseReplacedMembers", nil, "release the members that restore \(id) replaced")
        case .stageStandby(nil): ("UpdateStandby", nil, "check the standby's data")
        case .stageStandby(let fetched?):
            (
                "UpdateStandby", isJournaled ? .standbyLoaded : nil,
                "update the standby with \(fetched.source)"
            )
        case .reserveStandbyCopies:
            ("ReserveSeedMember", nil, "reserve names for the standby's other members")
        case .copyStandby: ("CopyStandby", nil, "copy the standby's data to its other members")
        case .promoteStandby: ("PromoteStandby", .standbyPromoted, "promote the standby")
        }
    }

    var target: String? {
        switch self {
        case .chooseSurvivor(let member): member
        case .examineDamage(let member): member
        case .makeRoom(let members): members.joined(separator: ",")
        default: nil
        }
    }

    /// A standby's changes arrive every few seconds, and would flood the journal.
    package var isJournaled: Bool {
        guard case .stageStandby(let fetched) = self else { return true }
        return fetched?.standby?.isSnapshot == true
    }

    /// It changes no record, and reconciles continue while it runs.
    package var runsInBackground: Bool {
        switch self {
        case .prepareSeed, .saveReplacedData, .stageStandby, .copyStandby: true
        default: false
        }
    }

    /// It blocks the reconcile for a time that grows with the database.
    package var scalesWithData: Bool {
        switch self {
        case .salvage, .makeRoom, .buildSeed, .usePreparedSeed, .retireOld, .promoteStandby: true
        case .examineDamage: true
        default: false
        }
    }
}

extension Step {
    package var preparesSeed: Bool { if case .rebuild(.prepareSeed) = self { true } else { false } }

    package var savesReplacedData: Bool {
        if case .rebuild(.saveReplacedData) = self { true } else { false }
    }
}
