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
        if traits.storageVersion?.line == "3.7" { try await checkSeedTool(for: prepared.source) }
        // The spec may have changed during the download.
        guard traits.isAuthEnabled || traits.needsRecentEngine, let record = try cluster.record()
        else { return }
        let spec = record.accepted.spec
        // A recovery in progress continues with the survivor's copy of the same data, so refusing
        // the newer writes in the store would only lose them.
        if record.activity.recovery == nil || prepared.origin != .dataLoss {
            try traits.checkAuthentication(of: prepared.source, spec, record)
            if traits.embeddedAuth(spec, record) ?? .disabled != .disabled,
                spec.auth.allowsUnauthenticated != true
            {
                try await checkEnforcement(for: prepared.source, record)
            }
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

    /// etcd 3.6 opens data of 3.7 only if `etcd-member` lowers its storage version. In a work Pod,
    /// whose record has no launches, that falls to the members' image, which may be too old for it.
    private func checkSeedTool(for source: String) async throws(OperatorError) {
        guard let record = try cluster.record(), record.activity.hasBootstrapped,
            !record.accepted.spec.isEmbedded, record.members.allSatisfy({ $0.launch == nil })
        else { return }
        let engine = try await programs.version(of: programs.path(of: record.accepted.spec.engine))
        guard engine.line == "3.6" else { return }
        throw OperatorError(
            .refused,
            "\(source) has storage version 3.7, which the cluster's engine (etcd 3.6) cannot open",
            remedy: "upgrade the cluster to etcd 3.7 first, or restore into a new cluster"
        )
    }

    /// Throws if a member is pinned to an `etcd-member` that would serve the data to any client.
    private func checkEnforcement(
        for source: String,
        _ record: ClusterRecord
    ) async throws(OperatorError) {
        for member in record.members {
            guard let launch = member.lastGood ?? member.launch, launch.isEmbedded else { continue }
            let binary = try programs.path(of: launch, in: record)
            if try await tools.enforcesAuthentication(binary) { continue }
            throw OperatorError(
                .refused,
                "\(source) has authentication enabled, which the etcd-member release of "
                    + "\(member.name) does not enforce",
                remedy: "upgrade the members first, or set spec.auth.allowUnauthenticated to true"
            )
        }
    }
}
