import Adapters
package import ClusterAPI
package import ClusterModel
package import Controller

/// The settings of a snapshot or a member's database that decide which engine can serve it.
package struct DatabaseTraits: Hashable, Sendable {
    package var isAuthEnabled: Bool
    /// Nil before etcd 3.6, which introduced it.
    package var storageVersion: EtcdVersion?

    /// The users that have the operator's role; empty if `etcd-member` is too old to say.
    package var managedUsers: [String] = []
    /// The names of all users; nil if `etcd-member` is too old to say.
    package var accounts: [String]?
    /// The number of leases; nil if `etcd-member` is too old to say.
    package var leases: Int64?

    package init(isAuthEnabled: Bool = false, storageVersion: EtcdVersion? = nil) {
        self.isAuthEnabled = isAuthEnabled
        self.storageVersion = storageVersion
    }

    /// Every supported engine, back to etcd 3.4, starts on restored data of this version.
    private static let commonStorage = EtcdVersion(3, 7)

    /// Only engines that are recent enough can open the data.
    package var needsRecentEngine: Bool { isNewer(than: Self.commonStorage) }

    private func isNewer(than engine: EtcdVersion) -> Bool {
        guard let storageVersion else { return false }
        return (storageVersion.major, storageVersion.minor) > (engine.major, engine.minor)
    }

    /// How a restore onto embedded members treats the data's authentication; nil if the data has
    /// none, or no member is embedded. The first restored member runs the engine of an existing
    /// member, so an edited spec alone does not avoid embedded members.
    package func embeddedAuth(_ spec: ClusterSpec, _ record: ClusterRecord?) -> RestoredAuth? {
        guard isAuthEnabled, spec.isEmbedded || record?.hasEmbeddedMembers == true else {
            return nil
        }
        return RestoredAuth(spec.auth, isEmbeddedRestore: true)
    }

    /// Throws if embedded members would get data with authentication, and the spec does not say how
    /// to treat it. They would lock the operator out or, if they are of an older release, not
    /// enforce it.
    package func checkAuthentication(
        of source: String,
        _ spec: ClusterSpec,
        _ record: ClusterRecord?
    ) throws(OperatorError) {
        guard embeddedAuth(spec, record) == .kept, !spec.auth.hasCredentials else { return }
        throw OperatorError(
            .refused,
            "\(source) has authentication enabled, and the operator has no user for it",
            remedy: "set spec.auth.enabled to true to use the operator's passwords, "
                + "\(RuntimeKind.current.field("spec.auth.credentials")) to a root user of the "
                + "backup, or "
                + "spec.auth.allowUnauthenticated to true to turn authentication off"
        )
    }

    /// Throws if the engine would not start on the data.
    ///
    /// - Parameter upstream: The version of upstream etcd; nil for the embedded engine, which opens
    ///   the same data whatever version it announces.
    package func checkVersion(of source: String, upstream: EtcdVersion?) throws(OperatorError) {
        guard let needed = storageVersion?.line, needsRecentEngine,
            isNewer(than: upstream ?? Self.commonStorage)
        else { return }
        let engine =
            upstream.map { "etcd \($0.line)" } ?? "embedded, up to \(Self.commonStorage.line)"
        throw OperatorError(
            .refused,
            "\(source) has storage version \(needed), which the cluster's engine (\(engine)) "
                + "cannot open",
            remedy: "restore it into a cluster that runs upstream etcd \(needed) "
                + "(spec.engine.type: etcd), or restore an older backup"
        )
    }
}

extension DatabaseTraits {
    private struct Output: Decodable {
        let authentication: String
        let storageVersion: String
        let declaredUsers: String?
        let users: String?
        let leases: Int64?
    }

    /// Reads a snapshot file with the `etcd-member` beside this binary.
    package static func read(_ path: String) async throws(OperatorError) -> DatabaseTraits {
        let runner = ToolRunner(events: try FileEvents())
        return try await read(path, binary: memberProgramPath(nil), runner: runner)
    }

    static func read(
        _ path: String,
        binary: String,
        runner: ToolRunner
    ) async throws(OperatorError) -> DatabaseTraits {
        let arguments = ["inspect", path, "--write-out", "json"]
        let text = try await runner.answer(of: binary, arguments, within: .seconds(30))
        let output = try toolResult(Output.self, in: text, failure: "`inspect` printed no result")
        var traits = DatabaseTraits(
            isAuthEnabled: output.authentication == "enabled",
            storageVersion: EtcdVersion(output.storageVersion)
        )
        traits.leases = output.leases
        traits.accounts = output.users?.split(separator: ",").map(String.init)
        traits.managedUsers = (output.declaredUsers ?? "").split(separator: ",").map(String.init)
        return traits
    }
}
