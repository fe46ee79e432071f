package import ClusterAPI
package import ClusterModel

/// Finds and pins member binaries. It names them by references that only the runtime interprets.
package protocol BinaryStore: Sendable {
    /// Where the embedded member is installed, whether or not it exists.
    var embeddedPath: String { get }

    /// Where an engine's binary is installed, whether or not it exists.
    func path(of engine: ClusterSpec.Engine) -> String

    /// Like `path(of:)`, for the members of a spec, which on Kubernetes may also name an image.
    func path(for spec: ClusterSpec) -> String

    /// The etcd version that a binary reports.
    func version(of source: String) async throws(OperatorError) -> EtcdVersion

    /// The release of a pinned `etcd-member`; nil if it cannot be run here, or is another program.
    func release(of pinned: PinnedBinary) async -> MemberRelease?

    /// Where the operator's release of a program below the floor is installed.
    func currentPath(insteadOf old: PinnedBinary) -> String

    /// Makes a copy of a binary that upgrades do not change.
    func pin(_ source: String) throws(OperatorError) -> PinnedBinary

    /// Where an intact pinned copy is. A lost or corrupt one is copied again, if `source` is still
    /// the same binary.
    func path(of pinned: PinnedBinary, from source: String) throws(OperatorError) -> String
}

extension BinaryStore {
    package func path(for spec: ClusterSpec) -> String { path(of: spec.engine) }

    package func currentPath(insteadOf old: PinnedBinary) -> String { embeddedPath }

    /// For a runtime whose members report their release themselves.
    package func release(of pinned: PinnedBinary) async -> MemberRelease? { nil }

    /// The etcd version that members of this spec would report. Throws if the binary cannot be run.
    package func version(for spec: ClusterSpec) async throws(OperatorError) -> EtcdVersion {
        let reported = try await version(of: path(for: spec))
        return spec.embeddedVersion ?? reported
    }

    package func path(
        of launch: MemberLaunchConfig,
        in record: ClusterRecord
    ) throws(OperatorError) -> String {
        try path(
            of: PinnedBinary(program: launch.program, sha256: launch.sha256),
            from: path(for: record.spec(behind: launch))
        )
    }
}

/// The operator's own copy of a member binary (safety rule 35).
package struct PinnedBinary: Hashable, Sendable {
    /// Its name in the store, such as `etcd-member-0123456789abcdef/etcd-member`.
    package let program: String
    /// Lower-case hexadecimal.
    package let sha256: String

    package init(program: String, sha256: String) {
        self.program = program
        self.sha256 = sha256
    }
}
