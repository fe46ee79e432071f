package import ClusterAPI
package import Controller
package import Planning

/// The settings of a snapshot or a member's database that decide which engine can serve it.
package struct DatabaseTraits: Hashable, Sendable {
    package var isAuthEnabled: Bool
    /// Nil before etcd 3.6, which introduced it.
    package var storageVersion: EtcdVersion?

    package init(isAuthEnabled: Bool = false, storageVersion: EtcdVersion? = nil) {
        self.isAuthEnabled = isAuthEnabled
        self.storageVersion = storageVersion
    }

    /// Every supported engine, back to etcd 3.4, starts on restored data of this version.
    private static let commonStorage = EtcdVersion(3, 6)

    /// Only engines that are recent enough can open the data.
    package var needsRecentEngine: Bool { isNewer(than: Self.commonStorage) }

    private func isNewer(than engine: EtcdVersion) -> Bool {
        guard let storageVersion else { return false }
        return (storageVersion.major, storageVersion.minor) > (engine.major, engine.minor)
    }

    /// Whether a restore would let clients in without a password. The first restored member runs
    /// the engine of an existing member, so an edited spec alone does not prevent that.
    package func dropsAuthentication(_ spec: ClusterSpec, _ record: ClusterRecord?) -> Bool {
        isAuthEnabled && (spec.isEmbedded || record?.hasEmbeddedMembers == true)
    }

    /// Throws if a restore would drop authentication without the spec's consent.
    package func checkAuthentication(
        of source: String,
        _ spec: ClusterSpec,
        _ record: ClusterRecord?
    ) throws(OperatorError) {
        guard dropsAuthentication(spec, record), spec.auth.allowsUnauthenticated != true else {
            return
        }
        throw OperatorError(
            .refused,
            "\(source) has authentication enabled, which embedded members do not enforce, so any "
                + "client could read and write every key",
            remedy: "restore it into a cluster whose members run engine type etcd, or set "
                + "spec.auth.allowUnauthenticated to true"
        )
    }

    /// Throws if an engine of this version would not start on the data.
    package func checkVersion(of source: String, engine: EtcdVersion) throws(OperatorError) {
        guard let storageVersion, needsRecentEngine, isNewer(than: engine) else { return }
        throw OperatorError(
            .refused,
            "\(source) has storage version \(storageVersion.line), which the cluster's engine "
                + "(etcd \(engine.line)) cannot open",
            remedy: "upgrade the cluster to etcd \(storageVersion.line) first, or restore an "
                + "older backup"
        )
    }
}

extension DatabaseTraits {
    private struct Output: Decodable {
        let authentication: String
        let storageVersion: String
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
        guard let line = text.split(separator: "\n").last(where: { $0.hasPrefix("{") }),
            let output = try? JSON.decode(Output.self, from: Array(line.utf8))
        else {
            throw OperatorError(.process, "`inspect` printed no result: \(text.suffix(300))")
        }
        return DatabaseTraits(
            isAuthEnabled: output.authentication == "enabled",
            storageVersion: EtcdVersion(output.storageVersion)
        )
    }
}

extension RecoveryTools {
    /// For tools whose data has neither users nor a storage version, as in the simulator.
    package func traits(of path: String) async throws(OperatorError) -> DatabaseTraits {
        DatabaseTraits()
    }
}
