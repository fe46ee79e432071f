import ClusterAPI
package import Controller
import Machine
import Storage

/// The upstream etcd that an init container has copied into the Pod.
package struct EtcdBinary: Sendable {
    /// Where every Pod of a cluster with that engine has it, the work Pod included.
    package static let installedPath = "\(directory)/etcd"
    package static let directory = "/opt/etcd"

    let path: String
    /// What the spec says it is.
    let version: String

    package init(path: String, version: String) {
        self.path = path
        self.version = version
    }

    /// Throws unless the binary reports `version`, by which the operator judged the upgrade.
    package func check(with programs: any ProgramStore) async throws(OperatorError) {
        let found = try await programs.version(of: path)
        if found.isMeant(by: version) { return }
        throw OperatorError(
            .refused,
            "the etcd in the image is \(found), not \(version)",
            remedy: "correct spec.engine.etcd.version or spec.engine.etcd.image"
        )
    }

    /// The same check, where no agent runs.
    package func check() async throws {
        let events = try FileEvents()
        let programs = MemberProgram(folder: "", embedded: nil, on: FileDisk(), events: events)
        try await check(with: programs)
    }
}
