/// The failures, user actions and other disturbances that a world can inject.
package enum Fault: String, CaseIterable, Sendable {
    /// A process is killed; its written data survives.
    case kill
    /// A machine loses power; any part of the unsynced data may survive.
    case powerLoss
    /// All machines lose power at once.
    case blackout
    /// The power fails inside one of the next syncs.
    case powerLossInSync
    /// A process is paused for a while and then resumes.
    case pause
    /// The machines are split into two sides that cannot reach each other.
    case partition
    /// Messages between two sides are lost in one direction only.
    case oneWayPartition
    /// The leader alone is cut off, in both directions or in one.
    case isolation
    /// Many of a machine's outgoing messages are lost.
    case flakyLink
    /// A disk takes many times as long as usual, or stalls.
    case slowDisk
    /// A sync fails; the process must exit, and must not trust what it wrote.
    case failedSync
    /// A disk is full for a while; the process must exit.
    case fullDisk
    /// The backend fails to commit; the process must exit.
    case failedCommit
    /// A bit of the synced log is flipped while the machine is down: the member must not start, or
    /// start with the right data.
    case bitRot
    case transfer
    /// A follower is told to forget its leader.
    case forgetLeader
    /// A member is added, promoted or removed.
    case reconfiguration
    /// Old revisions of the keyspace are compacted.
    case compaction
    /// At some step of a snapshot transfer, the machine holding the snapshot suffers a kill, a
    /// power loss or a disk failure.
    case snapshotCrash

    // Faults of the operator world.

    case operatorKill
    /// The operator crashes during one of its next disk writes.
    case operatorCrash
    case machinePowerLoss
    /// Another operator is started on the same directory.
    case secondOperator
    /// The record, its previous version, the status or the journal are lost.
    case lostFiles
    case memberKill
    /// A member is sent SIGSTOP and may never resume.
    case memberStop
    /// A member's WAL, data directory or whole directory is removed.
    case wipe
    /// A bit of a member's WAL is flipped.
    case damage
    /// A member's database diverges from its log.
    case rot
    /// The file system with the members' directories is not mounted.
    case lostMount
    /// Access to a directory fails with an I/O error.
    case unreadable
    case fullVolume
    /// The operator cannot reach some members.
    case operatorCutOff
    /// A member cannot reach its peers.
    case memberCutOff
    /// A member reports the opposite of its real health.
    case wrongHealth
    /// A request to the members, or its response, is lost.
    case lostAnswer
    case slowAnswer
    /// The wall clock jumps forward or back.
    case clockJump
    /// A user starts a member on trashed or idle data.
    case ghost
    /// Another process takes a member's port.
    case strangerPort
    /// A user removes a member with `etcdctl`.
    case outsideRemoval
    /// The spec changes, breaks or vanishes.
    case edit
    /// A user runs `down` or `up`.
    case order
    /// A member exceeds its quota and raises NOSPACE.
    case fullStore
    /// Two members' directories are swapped.
    case swap
    /// The spec is removed and the cluster's deletion is requested.
    case deletion
    /// The member settings change, possibly to ones that no member can start with.
    case settings
    /// A restore is requested or withdrawn.
    case restore
    /// A user adds a voter with `etcdctl`, and may never start it.
    case outsideAddition
    /// A CORRUPT alarm is raised for an arbitrary member, with or without cause.
    case corruptAlarm
    /// The sentinel file, a member's identity file or its copy of the record is lost.
    case lostStamp
    /// The database of a running member is deleted.
    case lostDatabase
    /// TLS is turned on or off, the CAs change, or the certificates are unusable for a while.
    case tls

    // Faults of the Kubernetes world only.

    /// One of the operator's watches delivers nothing for a while.
    case staleCache
    /// The record's ConfigMap is changed just before the operator writes it.
    case writeConflict
    /// The operator and users cannot reach the API server.
    case apiOutage
    /// Orders reach the agents after the operator has stopped waiting for them.
    case delayedOrder
    /// The operator is paused until another has the Lease, and then keeps running for a while.
    case deposedLeader
    /// Several Pods are evicted at once, or one just as the operator stops another member.
    case eviction
    /// A node is cordoned, and its Pods are evicted.
    case drain
    case podDeletion
    /// One PVC or a majority of them is deleted, with or without their Pods.
    case claimDeletion
    /// A node loses power, for a while or for good.
    case nodeFailure
    /// Nodes reach only each other, and their members keep running.
    case nodePartition
    /// The Pods on unreachable nodes are force-deleted, with or without their PVCs.
    case forceDeletion
    /// The record's ConfigMap is replaced with an earlier version.
    case recordRollback
    /// A ResourceQuota allows no more Pods than there are.
    case podQuota
    /// New Pods fit no node until an autoscaler has added one.
    case lateNode
    /// New Pods wait for their volumes to be detached from a vanished node.
    case lateVolume

    // Faults of both the operator and Kubernetes worlds.

    /// A user asks the operator to replace a member.
    case replacement

    // Faults of the sites world.

    /// A backup store fails every request for a while.
    case storeOutage
    /// A second backup store is added or removed.
    case secondStore
    /// Every member loses its data.
    case totalLoss
    /// The standby is promoted, and a new one may follow it.
    case failover
    /// Authentication is turned on or off.
    case authentication
    /// A user is declared, edited or deleted.
    case users
    /// An administrator changes a declared user by hand.
    case userDrift
    /// One user's keys are restored to an earlier revision.
    case rewind
    /// The next restored or promoted cluster loses all data within seconds.
    case earlyLoss
    /// A store loses a segment of the delta log.
    case lostSegment
    /// The standby is promoted while its source serves, and one of the two is deleted later.
    case splitBrain
    /// The source is deleted and created again empty, before its standby is promoted.
    case recreation
    /// The source stops encrypting its backups.
    case decryption
    /// The spec names the next or the previous minor version.
    case version
    /// A user's file is invalid, empty or missing for a while.
    case brokenUser
    /// Saving users' credentials, and on Kubernetes reading them, fails for a while.
    case credentialsOutage

    // Faults of the operator, Kubernetes and sites worlds.

    /// One of the next seeds built in parallel fails or is lost within seconds.
    case lostSeed

    // Faults that obscure which site has the newest data.

    /// The clocks of sites and stores start hours apart, and a store's clock jumps.
    case clockSkew
    /// A machine reverts to an old copy of its disk, perhaps from before a restore.
    case revert
    /// A primary that was lost in a failover boots again, with or without its members' data.
    case oldPrimary
    /// The primary moves its backups to a new store, and its standby is not edited.
    case storeChange
    /// The primary is scaled to 0 while clients write, and then its standby is promoted.
    case switchover
    /// The primary is scaled to 0 while clients write, and then up again.
    case hibernation

    // Day-2 operations on Kubernetes.

    /// The user adds a sidecar that exits at once.
    case badSidecar
    /// The members' image can no longer be pulled, and one Pod is deleted.
    case lostImage
    /// The user selects the other node pool, which may be too small.
    case nodePool
    case storageClass
    /// A machine is destroyed, and its Node deleted.
    case nodeDeletion
    /// A member and its agent hang on their disk, on a node that stays Ready.
    case hungDisk
    /// An admission webhook fails every creation of a Pod for a while.
    case webhookOutage

    // Faults of the sites world with an external etcd.

    /// The operator is killed, and stays down for a while.
    case operatorOutage
    /// The etcd's leader is killed, and stays down for a while.
    case externalLeaderKill
    /// All of its members are down for a while.
    case externalOutage
    /// One of its members is replaced by one at a new address.
    case externalReplacement
    case externalCompaction
    /// It is restored to an earlier revision, with the same cluster ID.
    case externalRestore
    /// The same, but its revision is then raised and marked as compacted.
    case externalBumpedRestore
    /// It is restored with another cluster ID.
    case externalForeignRestore
    /// It is created again empty, with the same cluster ID or another.
    case externalRecreation

    // Faults of earlier worlds. They come last, because a fault's position selects its generator.

    /// Connections to a running leader close and are refused, as when a proxy restarts or a
    /// firewall rejects them.
    case refusedConnections
    /// The history fills more than half of the quota, until a client compacts it.
    case longHistory
    /// A node is cordoned until the status objects, and the user edits the Pods or their pool.
    case lastingCordon
    /// The spec names a ServiceAccount before it exists.
    case lateAccount
    /// The user mistypes the ConfigMap of a Pod's volume, and soon reverts the edit.
    case volumeTypo
    /// The user selects a storage class whose driver is not installed.
    case missingDriver
    /// The machine gets another address, and the user corrects the spec.
    case newAddress
    /// The user sets a flag with which members do not serve, and takes it back later.
    case harmfulFlag
    /// Every member denies the operator access for a while, and the user may edit the settings.
    case lockout
    /// A majority's data is moved away, or its PVCs are deleted and their volumes retained, while
    /// the others lag. It usually returns.
    case absentData

    /// The faults of the members and core worlds.
    package static let ofMembers = Array(allCases.prefix { $0 != .operatorKill })
    package static let ofOperators: [Fault] = {
        let own = Fault.allCases.dropFirst(Fault.ofMembers.count).prefix { $0 != .staleCache }
        let later: [Fault] = [
            .replacement, .lostSeed, .longHistory, .newAddress, .harmfulFlag, .lockout, .absentData,
        ]
        return Array(own) + later
    }()
    package static let ofKubernetes: [Fault] = {
        let shared: [Fault] = [
            .operatorKill, .operatorCrash, .memberKill, .wipe, .lostAnswer, .clockJump, .edit,
            .settings,
        ]
        let own = Fault.allCases.drop { $0 != .staleCache }.prefix { $0 != .replacement }
        return shared + Array(own) + [.restore, .replacement, .lostSeed] + Fault.ofUsers
            + Fault.ofSecondDay + Fault.ofMoves + [.harmfulFlag, .absentData]
    }()
    static let ofMoves: [Fault] = [.lastingCordon, .lateAccount, .volumeTypo, .missingDriver]
    static let ofSecondDay = Array(
        allCases.drop { $0 != .badSidecar }.prefix { $0 != .operatorOutage }
    )
    package static let ofExternal = Array(
        allCases.drop { $0 != .operatorOutage }.prefix { $0 != .refusedConnections }
    )
    static let ofUsers: [Fault] = [.users, .credentialsOutage]
    package static let ofSites: [Fault] = {
        let shared: [Fault] = [
            .operatorKill, .operatorCrash, .machinePowerLoss, .memberKill, .wipe, .lostAnswer,
            .edit, .settings, .restore,
        ]
        let own = Fault.allCases.drop { $0 != .storeOutage }.prefix { $0 != .clockSkew }
        return shared + Array(own) + Fault.ofSuccession
    }()
    static let ofSuccession: [Fault] = [
        .clockJump, .clockSkew, .revert, .oldPrimary, .storeChange, .switchover, .hibernation,
    ]

    package var position: Int {
        Fault.allCases.firstIndex(of: self) ?? 0
    }
}

/// The mean interval of each fault, in milliseconds; 0 disables it.
package struct FaultRates: Hashable, Sendable {
    private var intervals = Array(repeating: 0, count: Fault.allCases.count)

    package subscript(_ fault: Fault) -> Int {
        get { intervals[fault.position] }
        set { intervals[fault.position] = newValue }
    }

    package var active: [Fault] {
        Fault.allCases.filter { self[$0] > 0 }
    }
}
