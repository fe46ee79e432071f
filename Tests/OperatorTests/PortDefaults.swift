import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import EtcdClient
import EtcdProto
import ProcessesAndFiles

// What a test double does with the requests that its test is not about.

struct NoAuthentication: AuthRequests {
    func requiresAuthentication(at urls: [String]) async -> Bool? { false }

    func logIn(as account: Account, at url: String) async throws(MemberError) -> Login {
        .notRequired
    }

    func administer(_: AuthChange, as _: Account?, through url: String) async throws(MemberError) {
        throw MemberError(.refused, "\(url) does not support authentication")
    }
}

extension Members {
    var auth: any AuthRequests { NoAuthentication() }

    func setDowngrade(to _: String?, through url: String) async throws(MemberError) {
        throw MemberError(.refused, "\(url) does not support downgrades")
    }
}

extension RecoveryTools {
    func traits(of path: String) async throws(OperatorError) -> DatabaseTraits { DatabaseTraits() }

    func tail(
        of data: String,
        export: (after: Int64, path: String)?
    ) async throws(OperatorError) -> DatabaseEnd {
        throw OperatorError(.process, "this test has no database")
    }

    func stage(
        _ directory: String,
        snapshot: String?,
        segment: String?,
        log: String
    ) async throws(OperatorError) -> Int64 {
        throw OperatorError(.refused, "these tools support no standby", at: directory)
    }
}

extension SnapshotTools {
    func revokeLeases(in base: String, raisingTo _: Int64, as _: String) async throws(OperatorError)
    {
        throw OperatorError(.refused, "these tools cannot revoke leases", at: base)
    }

    func extractUsers(from path: String, as _: String) async throws(OperatorError) {
        throw OperatorError(.refused, "these tools cannot read users", at: path)
    }

    func creations(in path: String) async throws(OperatorError) -> any DiskFile {
        throw OperatorError(.refused, "these tools cannot list keys", at: path)
    }

    func difference(
        _ old: ComparedFiles,
        _ new: ComparedFiles,
        in spans: [KeySpan],
        asJSON: Bool
    ) async throws(OperatorError) -> any DiskFile {
        throw OperatorError(.refused, "these tools cannot compare snapshots", at: old.path)
    }
}

extension JobClient {
    private var refusal: MemberError { MemberError(.refused, "this request is not served") }

    func watch(
        from revision: Int64,
        inFragments: Bool,
        _ receive: ([WatchResponse]) async -> Bool
    ) async throws(MemberError) {
        throw refusal
    }
    func readSnapshot(
        _ content: SnapshotContent,
        _ receive: (SnapshotPiece) async -> Bool
    ) async throws(MemberError) {
        throw refusal
    }
    func range(_ request: RangeRequest) async throws(MemberError) -> RangeResponse { throw refusal }
    func txn(_ request: TxnRequest) async throws(MemberError) -> TxnResponse { throw refusal }
    func timeToLive(of lease: Int64) async throws(MemberError) -> LeaseTimeToLiveResponse {
        throw refusal
    }
    func leases() async throws(MemberError) -> [Int64] { throw refusal }
    func keys(of lease: Int64) async throws(MemberError) -> [[UInt8]] { throw refusal }
    func revoke(_ lease: Int64) async throws(MemberError) { throw refusal }
    func authRevision() async -> UInt64? { nil }
    func close() async {}
}
