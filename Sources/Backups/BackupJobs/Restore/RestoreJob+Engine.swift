import Adapters
import ClusterAPI
import ClusterModel
import Controller
import ProcessesAndFiles

// Checks that the members can serve the fetched data.
extension RestoreJob {
    /// Refuses a snapshot that the engine would serve without authentication, or could not open.
    func checkEngine(
        canServe traits: DatabaseTraits,
        _ prepared: PreparedRestore
    ) async throws(OperatorError) {
        // The spec may have changed during the download.
        guard traits.isAuthEnabled || traits.needsRecentEngine, let record = try cluster.record()
        else { return }
        let spec = record.accepted.spec
        // A recovery in progress continues with the survivor's copy of the same data, so refusing
        // the newer writes in the store would only lose them.
        if record.activity.recovery == nil || prepared.origin != .dataLoss {
            try traits.checkAuthentication(of: prepared.source, spec, record)
        }
        guard traits.needsRecentEngine else { return }
        // The first restored member runs the binary of any one of the present members.
        if spec.isEmbedded || record.hasEmbeddedMembers {
            try traits.checkVersion(of: prepared.source, upstream: nil)
        }
        var binaries: [String] = []
        for member in record.members {
            guard let launch = member.lastGood ?? member.launch else { continue }
            binaries.append(try programs.path(of: launch, in: record))
        }
        if binaries.isEmpty { binaries = [programs.path(of: spec.engine)] }
        for binary in binaries {
            let engine = try await programs.version(of: binary)
            try traits.checkVersion(of: prepared.source, upstream: engine)
        }
    }
}
