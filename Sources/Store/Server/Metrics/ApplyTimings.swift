import EtcdProto
import Keyspace
import Member
import NIOCore
import Prometheus

/// Times the commands that the member applies, and logs the slow ones.
final class ApplyTimings: ApplyObserver {
    private typealias Operation = (name: String, matches: @Sendable (InternalRaftRequest) -> Bool)

    /// With etcd's names, in the order of `KeyRequest.Kind`.
    private static let keyOperations = ["Range", "Put", "DeleteRange", "Txn"]
    /// The last one matches everything.
    private static let otherOperations: [Operation] = [
        ("Compaction", { $0.hasCompaction }),
        ("LeaseGrant", { $0.hasLeaseGrant }),
        ("LeaseRevoke", { $0.hasLeaseRevoke }),
        ("LeaseCheckpoint", { $0.hasLeaseCheckpoint }),
        ("Alarm", { $0.hasAlarm }),
        ("Authenticate", { $0.hasAuthenticate }),
        ("AuthEnable", { $0.hasAuthEnable }),
        ("AuthDisable", { $0.hasAuthDisable }),
        ("AuthStatus", { $0.hasAuthStatus }),
        ("AuthUserAdd", { $0.hasAuthUserAdd }),
        ("AuthUserDelete", { $0.hasAuthUserDelete }),
        ("AuthUserChangePassword", { $0.hasAuthUserChangePassword }),
        ("AuthUserGrantRole", { $0.hasAuthUserGrantRole }),
        ("AuthUserGet", { $0.hasAuthUserGet }),
        ("AuthUserRevokeRole", { $0.hasAuthUserRevokeRole }),
        ("AuthUserList", { $0.hasAuthUserList }),
        ("AuthRoleAdd", { $0.hasAuthRoleAdd }),
        ("AuthRoleGrantPermission", { $0.hasAuthRoleGrantPermission }),
        ("AuthRoleGet", { $0.hasAuthRoleGet }),
        ("AuthRoleRevokePermission", { $0.hasAuthRoleRevokePermission }),
        ("AuthRoleDelete", { $0.hasAuthRoleDelete }),
        ("AuthRoleList", { $0.hasAuthRoleList }),
        ("unknown", { _ in true }),
    ]

    private static let operations = keyOperations + otherOperations.map(\.name)

    private let slow: SlowRequestLog
    /// Parallel to `operations`.
    private let durations = operations.map { _ in OutcomeDurations(doublingFrom: 0.0001, count: 20)
    }
    private var leaseTTLs = Histogram(doublingFrom: 1, count: 24)
    private var start = NIODeadline.now()
    var onLeaseEnded: ((LeaseID) -> Void)?

    init(_ slow: SlowRequestLog) {
        self.slow = slow
    }

    func willApply() {
        start = .now()
    }

    private static func position(of request: LogRequest) -> Int? {
        switch request.content {
        case .keys(let keys): keys.kind.map { Int($0.rawValue) }
        case .other(let other):
            otherOperations.firstIndex { $0.matches(other) }.map { keyOperations.count + $0 }
        }
    }

    func didApply(_ request: LogRequest, _ result: Result<ApplyResponse, EtcdError>) {
        let seconds = start.secondsAgo
        guard let position = Self.position(of: request) else { return }
        var failure: EtcdError?
        if case .failure(let error) = result { failure = error }
        // etcd does not count a revision that is already compacted as a failure.
        durations[position].observe(seconds, isSuccess: failure == nil || failure == .compacted)
        if case .success(.leaseGrant(let lease)) = result { leaseTTLs.observe(Double(lease.ttl)) }
        if case .success(.leaseRevoke) = result, let other = request.other {
            onLeaseEnded?(LeaseID(other.leaseRevoke.id))
        }
        slow.noteCommand(request, named: Self.operations[position], seconds, failure)
    }

    func export(to out: inout Exposition) {
        out.begin("etcd_server_apply_duration_seconds", .histogram, "Time to apply a command.")
        for (operation, durations) in zip(Self.operations, durations) {
            durations.export([("op", operation), ("version", "v3")], to: &out)
        }
        out.histogram("etcd_debugging_lease_ttl_total", leaseTTLs, "TTLs of granted leases.")
    }
}
