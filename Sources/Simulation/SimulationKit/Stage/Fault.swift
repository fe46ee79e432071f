/// What a world does to its machines: faults, and other disturbances that are nobody's fault.
package enum Fault: String, CaseIterable, Sendable {
    /// A process is killed; what it had written stays.
    case kill
    /// A machine loses power; of what was not synced any part may survive.
    case powerLoss
    /// All machines lose power at once.
    case blackout
    /// The power fails inside one of the next syncs.
    case powerLossInSync
    /// A process stands still for a while and goes on as if nothing had been.
    case pause
    /// The machines are split into two sides that do not hear each other.
    case partition
    /// One side does not hear the other, which hears it well.
    case oneWayPartition
    /// The leader alone is cut off, in both directions or in one.
    case isolation
    /// Much of what a machine says is lost.
    case flakyLink
    /// A disk takes many times as long as usual, or stalls.
    case slowDisk
    /// A sync fails; the process must end, and must not trust what it wrote.
    case failedSync
    /// A disk takes nothing more for a while; the process must end.
    case fullDisk
    /// The backend fails to commit; the process must end.
    case failedCommit
    /// A bit of the synced log is flipped while the machine is down: the member must not start, or
    /// start with the right data.
    case bitRot
    /// Leadership is handed over.
    case transfer
    /// A follower is told to look for another leader.
    case forgetLeader
    /// A member is added, promoted or removed.
    case reconfiguration
    /// Old revisions of the keyspace are compacted.
    case compaction
    /// At some moment of a snapshot's way the machine that has it loses its process, its power, or
    /// what its disk promised.
    case snapshotCrash

    // What happens to the operator's world.

    /// The operator is killed.
    case operatorKill
    /// It dies at one of its next changes of the disk.
    case operatorCrash
    /// The whole machine loses power.
    case machinePowerLoss
    /// Another operator is started on the same directory.
    case secondOperator
    /// The record, its previous version, the status or the journal are lost.
    case lostFiles
    case memberKill
    /// A member is sent SIGSTOP; it may never go on.
    case memberStop
    /// The data of a member is removed, or all of it that the operator keeps.
    case wipe
    /// A bit of a member's log is flipped.
    case damage
    /// A member's database comes to differ from its log.
    case rot
    /// The file system with the members' directories is not mounted.
    case lostMount
    /// A directory answers with an input/output error.
    case unreadable
    case fullVolume
    /// Members do not answer the operator.
    case operatorCutOff
    /// A member does not hear the others.
    case memberCutOff
    /// A member says that it serves when it does not, or the other way round.
    case wrongHealth
    /// A question to the members is lost, or the answer to it.
    case lostAnswer
    case slowAnswer
    /// The wall clock is put forward or back.
    case clockJump
    /// Somebody starts a member on data that were put away.
    case ghost
    /// A member's port is taken by somebody else.
    case strangerPort
    /// Somebody removes a member with `etcdctl`.
    case outsideRemoval
    /// The spec changes, breaks or vanishes.
    case edit
    /// `down` or `up` is asked for.
    case order
    /// A member is out of space and raises the alarm.
    case fullStore
    /// Two members' directories are in each other's places.
    case swap
    /// The spec is taken away, and the cluster's deletion is asked for.
    case deletion
    /// What members are launched with changes in the spec, maybe to what none comes up with.
    case settings
    /// The cluster is to go back to a snapshot, or not any more.
    case restore
    /// Somebody adds a voter with `etcdctl`, and may never start it.
    case outsideAddition
    /// The alarm CORRUPT is raised, with or without cause, and names anybody.
    case corruptAlarm
    /// The sentinel is lost, or a member's identity, or its copy of the record.
    case lostStamp
    /// The database of a running member is deleted.
    case lostDatabase
    /// TLS is turned on or off, the CAs change, or the certificates are unusable for a while.
    case tls

    // What happens only on Kubernetes.

    /// One of the operator's watches delivers nothing for a while.
    case staleCache
    /// The record's ConfigMap is changed just before the operator writes it.
    case writeConflict
    /// The operator and users cannot reach the API server.
    case apiOutage
    /// Orders reach the agents after the operator has stopped waiting for them.
    case delayedOrder
    /// The operator is paused until another has the Lease, and then goes on for a while.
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

    // What happens in both worlds of the operator.

    /// A user asks the operator to replace a member.
    case replacement

    // What happens to sites that share backup stores.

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
    /// One user's keys are put back.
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

    // What happens in all three worlds.

    /// Of the next members that are built side by side, one fails or is lost within seconds.
    case lostSeed

    // What makes it hard for sites to tell which data is the newest.

    /// The clocks of sites and stores are hours apart from the start, and a store's steps.
    case clockSkew
    /// A machine goes back to an old copy of its disk, perhaps from before a restore.
    case revert
    /// A primary that was lost in a failover boots again, with or without its members' data.
    case oldPrimary
    /// The primary moves its backups to a new store, and its standby is not edited.
    case storeChange
    /// The primary is scaled to 0 while clients write, and then its standby is promoted.
    case switchover
    /// The primary is scaled to 0 while clients write, and then up again.
    case hibernation

    // The second day on Kubernetes.

    /// The user adds a sidecar that exits at once.
    case badSidecar
    /// The members' image can no longer be pulled, and one Pod is deleted.
    case lostImage
    /// The user names the other pool of nodes, which may have too few of them.
    case nodePool
    case storageClass
    /// A machine is destroyed, and its Node deleted.
    case nodeDeletion
    /// A member and its agent hang on their disk, on a node that stays Ready.
    case hungDisk
    /// An admission webhook fails every creation of a Pod for a while.
    case webhookOutage

    /// Those of the worlds of members.
    package static let ofMembers = Array(allCases.prefix { $0 != .operatorKill })
    package static let ofOperators: [Fault] = {
        let own = Fault.allCases.dropFirst(Fault.ofMembers.count).prefix { $0 != .staleCache }
        return Array(own) + [.replacement, .lostSeed]
    }()
    package static let ofKubernetes: [Fault] = {
        let shared: [Fault] = [
            .operatorKill, .operatorCrash, .memberKill, .wipe, .lostAnswer, .clockJump, .edit,
            .settings,
        ]
        let own = Fault.allCases.drop { $0 != .staleCache }.prefix { $0 != .replacement }
        return shared + Array(own) + [.restore, .replacement, .lostSeed] + Fault.ofUsers
            + Fault.ofSecondDay
    }()
    static let ofSecondDay = Array(allCases.drop { $0 != .badSidecar })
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

/// How often each kind happens: the mean time between two, in milliseconds; 0 is never.
package struct FaultRates: Hashable, Sendable {
    private var intervals = Array(repeating: 0, count: Fault.allCases.count)

    package init() {}

    package subscript(_ fault: Fault) -> Int {
        get { intervals[fault.position] }
        set { intervals[fault.position] = newValue }
    }

    /// The kinds that happen.
    package var active: [Fault] {
        Fault.allCases.filter { self[$0] > 0 }
    }
}
