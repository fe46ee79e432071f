import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import Synchronization

/// The cluster's PVCs as a whole.
struct PodStorage: ClusterStorage, PodPort {
    let runtime: PodRuntime

    var location: String { runtime.location }
    var serviceAbsence: String? { runtime.shared.serviceAbsence }
    var upkeepNotes: [Note] { runtime.upkeepNotes }
    var successorRefusal: UnavailableReason? { runtime.successors.withLock { $0.refusal } }
    var successorSuitsNoNode: Bool { runtime.successors.withLock { $0.suitsNoNode } }
    var strandedMembers: Set<String> { runtime.successors.withLock { $0.stranded } }
    var undersizedMembers: Set<String> { runtime.growth.undersizedMembers }

    func maintain(_ record: ClusterRecord) async { await runtime.maintain(record) }

    /// `leftovers` has reported any earlier cluster's PVC.
    func predecessors(of cluster: EtcdCluster) async throws(OperatorError) -> [String]? {
        nil
    }

    func initialize(uid: String) async throws(OperatorError) {}

    func missingDisks(of spec: ClusterSpec) async -> [String] { [] }

    /// Skips unreachable members; `maintain` catches up when they return.
    func updateCopies(of record: ClusterRecord) async -> [OperatorError] {
        runtime.record.withLock { $0 = record }
        var errors: [OperatorError] = []
        var encoded: AgentRecord?
        for name in record.members.map(\.name) {
            let known = agents[name]
            guard known.evidence.report?.volume.state == .intact, known.copy != record else {
                continue
            }
            do throws(OperatorError) {
                let sent = encoded ?? AgentRecord(copying: record)
                encoded = sent
                try await send(.updateCopy(record: sent), to: name)
                agents.update(name) { $0.copy = record }
            } catch {
                errors.append(error)
            }
        }
        return errors
    }

    func purge(_ trash: String) async throws(OperatorError) {
        try await runtime.trash.purge(trash, of: currentRecord())
    }

    /// A worker ends with its EtcdCluster, and `DataDeletion` takes over.
    func discard(_ record: ClusterRecord) async throws(OperatorError) -> String {
        throw OperatorError(
            .refused,
            "deleting a cluster's data is not supported on Kubernetes yet"
        )
    }
}
