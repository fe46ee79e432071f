import ClusterModel
import Controller
import DiskIO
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
        _ old: String,
        _ new: String,
        prefix: String,
        asJSON: Bool
    ) async throws(OperatorError) -> any DiskFile {
        throw OperatorError(.refused, "these tools cannot compare snapshots", at: old)
    }
}
