package import ClusterAPI

package struct MemberObservation: Hashable, Sendable {
    package var name: String
    package var directory: DirectoryState
    /// Matters only for a blank directory. Nil counts as absent.
    package var whereabouts: Whereabouts?
    /// The member is running and has a WAL, but no database file.
    package var lacksDatabase = false
    /// Why its disk takes no writes. Known only while it is stopped.
    package var diskFault: String?
    /// Its data would be on NFS. Known only before the cluster's first start.
    package var isOnNFS = false
    /// Why it cannot listen at its address. Known only while `spec.network` names another.
    package var addressFault: String?
    /// Corruption that is not marked on its volume yet.
    package var unmarkedDamage: String?
    /// Read only when `needsWALEnds` says so.
    package var walEnd: WALEnd?
    /// Nil unless the data is damaged, and this operator has tried to read it.
    package var examinedDamage: ExaminedDamage?
    package var process: ProcessState
    package var probe: Probe
    package var exits = ExitHistory()
    /// When the current run of failed probes began, on the monotonic clock.
    package var failingSince: Duration?
    /// The number of consecutive failed probes.
    package var failures = 0
    /// Since when its port has been reachable without the member responding, on the monotonic
    /// clock. The network is not at fault then, so the member does not respond to clients or peers
    /// either.
    package var silentSince: Duration?
    /// When it last served, or else was first observed, on the monotonic clock; nil while it
    /// serves.
    package var unservedSince: Duration?
    /// When an excused absence last ended, on the monotonic clock; nil if it has served since.
    package var excusedUntil: Duration?
    /// When its rollback began, on the monotonic clock; nil if it has served since.
    package var rolledBackAt: Duration?
    /// Since when it has served continuously, on the monotonic clock.
    package var servingSince: Duration?
    /// Like `servingSince`, but a period without observations does not move it.
    package var firstServingAt: Duration?
    /// The current process has served, as far as this operator has observed.
    package var hasServed = false
    /// Since when it has run without its files, on the monotonic clock.
    package var withoutFilesSince: Duration?
    /// The size of the data directory in bytes, for a joining member that may still be receiving a
    /// snapshot.
    package var received: Int64?
    /// The bytes that it has stored of a snapshot that it is receiving.
    package var incoming: Int64?
    /// How many snapshots it has begun to receive since it last served as a voter.
    package var snapshots = 0
    /// When one of those was last seen to advance, on the monotonic clock.
    package var receivingAt: Duration?
    /// Since when `received`, a snapshot and the applied index have all stood still, on the
    /// monotonic clock.
    package var stalledSince: Duration?
    /// The bytes that its process has read, written or paged in.
    package var processedBytes: Int64?
    /// When a process that has not served since its start or a snapshot was last seen loading data,
    /// on the monotonic clock.
    package var loadingAt: Duration?
    /// Consecutive restarts for being unresponsive after which the member has not served.
    package var failedRestarts = 0
    /// When it exited on request, on the monotonic clock; nil if it has served since.
    package var stoppedAt: Duration?
    /// It was asked to stop and has not exited yet.
    package var isStopping = false
    /// When it was killed for not stopping in time, on the monotonic clock.
    package var killedAt: Duration?
    /// The name of its node, if that is cordoned or about to be drained.
    package var drainingNode: String?
    /// False while the runtime keeps clients away from it, as a Service does until a Pod is ready.
    package var receivesClients = true
    /// When that was last false, on the monotonic clock.
    package var withoutClientsAt: Duration?
    /// How another container keeps its Pod from being ready.
    package var podFault: String?
    /// As last known; nil if it is unknown, and for upstream etcd without an agent.
    package var release: MemberRelease?
    /// Its agent has just responded, and is below the floor.
    package var hasOldAgent = false
    /// Nil where members have no PVCs.
    package var claim: PVCObservation?
    /// False if its host name has not resolved to its current address yet.
    package var isNameResolved = true
    /// The number of WAL syncs in the last five minutes that took over a second.
    package var slowSyncs = 0
    /// How many times this operator has restarted the member.
    package var restarts = 0

    package init(
        name: String,
        directory: DirectoryState,
        process: ProcessState = .none,
        probe: Probe = Probe(.unknown)
    ) {
        self.name = name
        self.directory = directory
        self.process = process
        self.probe = probe
    }

    package var hasFailedRestart: Bool { failedRestarts > 0 }

    /// A member that needs more snapshots in a row is in a loop, so they are no progress.
    package static let mostSnapshots = 10

    /// A process that stays busy for this long without serving may be in a loop.
    private static let longestLoad = Duration.seconds(3600)

    /// Since when it has failed its probes without making progress, on the monotonic clock.
    var failingWithoutProgressSince: Duration? {
        guard let failingSince else { return nil }
        let since = max(failingSince, receivingAt ?? failingSince)
        return min(max(since, loadingAt ?? since), since + Self.longestLoad)
    }
}

package struct PVCObservation: Hashable, Sendable, Codable {
    package let name: String
    /// The PVC's actual and requested storage classes.
    package let classes: [String]
    /// The PVC was deleted, and remains only as long as its Pod.
    package let isDeleted: Bool

    package init(name: String, classes: [String], isDeleted: Bool) {
        (self.name, self.classes, self.isDeleted) = (name, classes, isDeleted)
    }
}

/// The state of a member's data directory (safety rule 5). Only `damaged` and `gone` mean data
/// loss, and they need positive evidence; anything uncertain is `unknown`.
package enum DirectoryState: Hashable, Sendable, Codable {
    /// It has a WAL and the member's identity.
    case intact
    /// The member has written nothing. The identity, if there is one, is the member's.
    case empty
    /// The member itself found its files corrupt.
    case damaged(String)
    /// The directory is missing, although its parent exists and has its sentinel file.
    case gone
    /// The path holds the directory of another member of this cluster.
    case misplaced(owner: String)
    /// The path is free, and the member's directory was moved aside and is yet to be moved back.
    case aside
    /// The files belong to another cluster or member, or their owner is unknown.
    case foreign(String)
    /// It cannot be read: a lost mount, permissions, an I/O error.
    case unknown(String)
    /// It is on another machine or volume that the operator cannot reach. That is not a loss, but
    /// while a quorum serves, the member is replaced after `spec.healing.replaceAfter`.
    case unreachable(UnavailableReason)

    package var isBlank: Bool { self == .empty || self == .gone }
}

/// Why a member's data, or a Pod that the operator needs, is unavailable.
package struct UnavailableReason: Hashable, Sendable, Codable {
    /// The causes that change what the planner does.
    package enum Cause: String, Hashable, Sendable, Codable {
        /// Its Pod is refused, fits no node, or fails to start. Another template may help.
        case podCannotRun
        /// Its container was killed at its memory limit, as a replacement's would be.
        case outOfMemory
        /// The runtime cannot tell now, so a loss that was known before is not disproved.
        case unconfirmed
        /// A seed's Pod exceeds a quota or fits no node, but may fit once other Pods are gone.
        case noRoom
        /// Its volume is empty, but may be the wrong one.
        case blank
    }

    /// What the platform may yet supply, within `spec.healing.nodeTimeout`.
    package enum Awaited: String, Hashable, Sendable, Codable {
        /// Its Pod fits no node, which is how it asks an autoscaler for one.
        case node
        /// Its Pod has a node, but the volume may still be attached to one that has vanished.
        case volume
    }

    package var message: String
    /// It is expected to end by itself, as when a Pod starts.
    package var isTransient: Bool
    /// True if the member's Pod is scheduled, but its binaries cannot be installed there.
    package var blamesConfiguration: Bool?
    package var cause: Cause?
    package var awaits: Awaited?
    /// True if it needs a user's action.
    package var needsUser: Bool?
    /// True if its Pod fits a node on which its volume cannot be used.
    package var isTiedToVolume: Bool?
    /// True if its Pod fits a node that is only cordoned.
    package var awaitsUncordon: Bool?
    /// True if its node is down, gone or cordoned, so that its Pod is not merely restarting.
    package var isNodeAway: Bool?
    /// For `noRoom`: the members whose Pod takes room that it could use; nil if all do.
    package var freedBy: Set<String>?
    /// Nil if the runtime knows of none.
    package var remedy: Remedy?

    /// The wait is no reason to replace the member: a successor would fare no better.
    package var isExcused: Bool {
        cause == .outOfMemory || awaitsUncordon == true && isTiedToVolume != true
    }

    package init(_ message: String, isTransient: Bool, cause: Cause? = nil) {
        self.cause = cause
        self.message = message
        self.isTransient = isTransient
    }
}

/// The last entry in a stopped member's WAL.
package struct WALEnd: Hashable, Sendable, Codable, CustomStringConvertible {
    package let term: UInt64
    package let index: UInt64
    /// The last index that the member knew to be committed.
    package let commit: UInt64

    package init(term: UInt64, index: UInt64, commit: UInt64) {
        self.term = term
        self.index = index
        self.commit = commit
    }

    /// Entries that are not known to be committed. Any of them may have been acknowledged.
    package var undecided: UInt64 { index - min(commit, index) }

    package var description: String { "index \(index) of term \(term)" }
}

package enum ProcessState: Hashable, Sendable {
    case none
    /// The member's own process, started or reattached. `since` is on the monotonic clock.
    case running(processID: Int32, since: Duration)
    /// A process that the operator does not manage uses the member's data directory.
    case foreign(String)
    /// A member of an adopted cluster, which is expected to run outside the operator. It is probed,
    /// but never started or stopped.
    case adopted
    /// The runtime cannot tell. The member counts as running while it responds to probes.
    case unreachable
}

package struct Probe: Hashable, Sendable {
    /// A failed probe does not prove that a member is dead (safety rule 16), so the kinds of
    /// failure are distinguished.
    package enum Verdict: String, Hashable, Sendable, CaseIterable {
        case serving
        case servingWithAlarm
        /// The member responds but has no leader.
        case noLeader
        /// The member has a leader, but its own disk is stalled or a write did not commit.
        case stalled
        /// The member responds but denies the operator access.
        case denied
        case unreachable
        /// There is no process to probe.
        case exited
        case unknown
    }

    /// A member's limit on client connections, and the address that holds most of them.
    package struct ConnectionLimit: Hashable, Sendable {
        package let limit: Int64
        package let address: String
        package let held: Int64

        package init(limit: Int64, address: String, held: Int64) {
            (self.limit, self.address, self.held) = (limit, address, held)
        }
    }

    /// The memory of a member's index of keys and revisions. At the limit, it refuses puts.
    package struct Index: Hashable, Sendable {
        package let bytes: Int64
        /// The part that a compaction could free.
        package let historyBytes: Int64
        package let limit: Int64

        package init(bytes: Int64, historyBytes: Int64, limit: Int64) {
            (self.bytes, self.historyBytes, self.limit) = (bytes, historyBytes, limit)
        }

        package var isNearLimit: Bool { bytes >= limit / 100 * ClusterView.compactionPercent }

        package var isFull: Bool { bytes >= limit }

        /// Whether a compaction frees enough to be worth the history, or lets puts pass again.
        package var isFilledByHistory: Bool {
            isMuchHistory || (isFull && bytes - historyBytes < limit)
        }

        package var isMuchHistory: Bool { historyBytes >= bytes / 4 }
    }

    package var verdict: Verdict
    /// Lower-case hexadecimal. This and the other optional fields are nil if the member did not
    /// report them.
    package var clusterID: String?
    package var memberID: EtcdMemberID?
    package var leaderID: EtcdMemberID?
    package var revision: Int64?
    package var dbSize: Int64?
    package var dbSizeInUse: Int64?
    /// Reported from etcd 3.6 on.
    package var quota: Int64?
    package var version: String?
    /// The oldest etcd that can open the member's data. Reported from etcd 3.6 on.
    package var storageVersion: String?
    /// Set while a downgrade is enabled. Reported from etcd 3.6 on.
    package var downgradeTarget: String?
    package var isLearner: Bool
    /// For a member that does not respond: its port accepts or actively refuses connections, so the
    /// network path works.
    package var isWithinReach = false
    /// The verdict is `denied` because the TLS handshake failed, and not because of a login.
    package var failedHandshake = false
    /// The next step after a failed connection, if a user has chosen the member's URL.
    package var connectionAdvice: String?
    /// The member refuses the operator's new token. The verdict is `noLeader` and not `denied`,
    /// because a restart may help.
    package var rejectsOwnToken = false
    /// The verdict is `unreachable` because an `etcd-member` has not caught up since its start.
    package var isUnready = false
    /// The member has required authentication, as after `etcdctl auth enable`.
    package var hasUsers = false
    /// Set while an `etcd-member` refuses new clients.
    package var connectionLimit: ConnectionLimit?
    /// Reported by `etcd-member` from 0.7.0 on.
    package var index: Index?
    /// The Raft term of `leaderID`.
    package var term: UInt64?
    package var appliedIndex: UInt64?
    /// The alarms, or why the probe failed; empty otherwise.
    package var message: String

    /// In log entries; under load, probes never see exactly the same index. etcd's own check for a
    /// promotion accepts a learner that lacks a tenth of the whole log.
    package static let usualLag: UInt64 = 5000

    package init(_ verdict: Verdict, message: String = "") {
        self.verdict = verdict
        self.isLearner = false
        self.message = message
    }

    package var isServing: Bool { verdict == .serving || verdict == .servingWithAlarm }

    /// Whether unused space comes back by itself, and does not count against the quota.
    package var reclaimsSpace: Bool { index != nil }

    /// What the member's quota counts.
    package var sizeForQuota: Int64? { reclaimsSpace ? dbSizeInUse : dbSize }
}

extension MemberObservation {
    package var isRunning: Bool {
        switch process {
        case .running, .adopted: true
        case .unreachable: probe.memberID != nil
        case .none, .foreign: false
        }
    }

    /// The member is running, but its WAL or database is not on disk. A starting member creates its
    /// database before it responds, so only a member that responded can have lost it.
    package var runsWithoutFiles: Bool {
        let hasLostDatabase = lacksDatabase && probe.memberID != nil
        return isRunning && (directory == .gone || directory == .empty || hasLostDatabase)
    }

    /// The operator can start and stop it.
    package var isOwn: Bool { process != .adopted }

    /// It is not running, and its data is proven damaged or gone.
    package var hasLostData: Bool {
        if isRunning { return false }
        if case .damaged = directory { return true }
        return directory.isBlank
    }

    /// On the monotonic clock; nil unless the operator runs it.
    @inline(never)  // Inlined, it crashes the optimizer of Swift 6.3.1.
    package var startedAt: Duration? {
        if case .running(_, let since) = process { since } else { nil }
    }

    package var processID: Int32? {
        if case .running(let processID, _) = process { processID } else { nil }
    }
}

/// The name under which a member's directory waits for its path. No member can have it.
package func aside(_ member: String) -> String { ".\(member)" }
