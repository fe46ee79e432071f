/// What a user can do to end a wait.
package enum Remedy: Hashable, Sendable, Codable {
    /// The wait's message already states the remedy.
    case asStated
    case correctSpec(String)
    /// The message names settings that may be the cause.
    case revertSettings
    /// A stopped member gets the spec's settings, but the operator does not dare to stop this one.
    case stopMember(String, processID: Int32)
    /// A node or a volume is lacking.
    case addCapacity
    /// The Pod would fit a node that runs another member.
    case addNodeOrShare
    /// The Pod would fit such a node, but only in a zone that has a member already.
    case addNodeOrShareZone
    /// The Pod would fit a node in a zone that has a member already.
    case addNodeOrLeaveZone
    /// A restore's first Pod finds the nodes full, and the operator frees no more room.
    case addNodeForRestore
    /// Like `addNodeForRestore`, but a ResourceQuota is full.
    case raiseQuotaForRestore
    /// The Pod would fit this cordoned node.
    case uncordon(String)
    case provideVolume(storageClass: String?)
    /// The Pod would fit the node of this member, which it is to replace, if that left first.
    case makeRoom(String)
    /// The Pod would fit another node without this PVC, which its member has never used.
    case deleteUnusedClaim(String)
    case placeWorkPod
    /// The API server refuses the Pod.
    case admitPod
    /// Only the Pod's events say why it does not start.
    case inspectPod(String)
    /// The member is unreachable, and the cluster cannot proceed until the state of its data is
    /// known.
    case declareLost(String, id: String)
    case replace(String)
    /// Members are below the floor.
    case upgradeMembers(isPinned: Bool, hasStore: Bool)
    /// Nothing more is known.
    case investigate

    // The rest delete or give up data.

    /// The policy leaves the recovery of this cluster to a user.
    case approveRecovery(clusterID: String)
    /// Data that is not in place may still exist.
    case findData(clusterID: String)
    /// Only a learner's copy is left.
    case recoverFromLearner(clusterID: String)
    /// An unmanaged voter is silent.
    case recoverWithoutVoter(clusterID: String)
    /// An unmanaged voter responds, and may have the newest data.
    case restoreFromVoter
    /// Only unmanaged voters have data.
    case restoreFromVoters(clusterID: String)
    /// An unmanaged voter would outlive a restore.
    case removeVoter(id: String, clusterID: String)
    /// No member has data.
    case restoreOrRecreate(backup: String?)
    /// Only damaged data is left.
    case acceptDamage(clusterID: String)
    /// A member runs on deleted files.
    case saveDeletedFiles
    /// The operator is locked out. `isAuthWanted` is nil if a user manages authentication.
    case providePassword(credentialsField: String, isAuthWanted: Bool?)
    /// The record is missing, and data may be left.
    case findRecordOrStartOver
    /// The record is missing, and only these PVCs without a volume are left.
    case deleteUnboundClaims([String])
    case deleteTrash(paths: [String], size: String)
    case deleteTrashedClaims(selector: String)
    case deleteDamagedBackup(String)
    case deleteUnencryptedBackups
    case deleteBackupsOfEarlierCluster(uid: String)
    /// Another cluster has replaced this one.
    case takeOverOrDeleteCluster
    /// Another cluster has an equal claim to the name.
    case takeOverFromOtherCluster

    /// The anchor of the section in Troubleshooting.md; nil if only the wait's reason has one.
    package var runbook: String? {
        switch self {
        case .asStated: nil
        case .investigate: "first-commands"
        case .correctSpec, .addCapacity, .addNodeOrShare, .addNodeOrShareZone, .addNodeOrLeaveZone,
            .addNodeForRestore, .raiseQuotaForRestore, .uncordon, .provideVolume, .makeRoom,
            .deleteUnusedClaim, .placeWorkPod, .admitPod, .inspectPod:
            "an-edit-does-not-finish"
        case .revertSettings, .stopMember: "a-setting-keeps-members-from-serving"
        case .declareLost: "a-majority-is-unreachable"
        case .upgradeMembers: "members-are-too-old"
        case .replace: "a-member-is-unresponsive"
        case .approveRecovery, .recoverFromLearner, .recoverWithoutVoter, .restoreFromVoter,
            .restoreFromVoters, .removeVoter:
            "a-majority-is-lost"
        case .findData: "data-is-missing"
        case .restoreOrRecreate, .acceptDamage: "all-data-is-lost"
        case .saveDeletedFiles: "files-deleted-under-running-members"
        case .providePassword: "keys-or-passwords-are-lost"
        case .findRecordOrStartOver, .deleteUnboundClaims: "the-record-is-lost-or-outdated"
        case .deleteTrash, .deleteTrashedClaims: "the-disk-is-full"
        case .deleteDamagedBackup: "a-backup-is-damaged"
        case .deleteBackupsOfEarlierCluster: "the-backup-store-is-full"
        case .deleteUnencryptedBackups, .takeOverOrDeleteCluster, .takeOverFromOtherCluster:
            "backups-or-drills-fail"
        }
    }
}
