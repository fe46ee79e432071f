import AgentProtocol
import ClusterAPI
package import Controller
import DiskIO
import Machine

extension EtcdBinary {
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
