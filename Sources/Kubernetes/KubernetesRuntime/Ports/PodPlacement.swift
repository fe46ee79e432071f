import ClusterAPI
import ClusterModel
import Controller
import Synchronization

/// Gives each member a host name of its own.
struct PodPlacement: Placement, PodPort {
    let runtime: PodRuntime

    func place(
        members count: Int,
        for spec: ClusterSpec,
        uid: String
    ) async throws(OperatorError) -> [ClusterRecord.Slot] {
        (0..<count).map { slot(ordinal: $0) }
    }

    func confirmPlacement(
        of record: ClusterRecord
    ) async throws(OperatorError) -> [ClusterRecord.Slot] {
        record.slots
    }

    /// Nothing to check: a host name belongs to one member.
    func checkFree(
        _ slots: [ClusterRecord.Slot],
        for record: ClusterRecord
    ) async throws(OperatorError) {}

    func checkMetricsPorts(
        of slots: [ClusterRecord.Slot],
        uid: String
    ) async throws(OperatorError) {}

    /// A Pod brings its own address.
    func fault(ofAddress address: String) async -> String? { nil }

    func placeNewMember(
        of record: ClusterRecord,
        in network: ClusterSpec.Network
    ) async throws(OperatorError) -> ClusterRecord.Slot {
        slot(ordinal: record.nextOrdinal)
    }

    private func slot(ordinal: Int) -> ClusterRecord.Slot {
        let name = context.name
        return ClusterRecord.Slot(member: "\(name.name)-\(ordinal)", domain: name.peerDomain)
    }

    /// Host names are never shared between clusters, so this only notes the record.
    func reserve(_ record: ClusterRecord) async {
        runtime.record.withLock { $0 = record }
    }

    func release(uid: String) async {}

    var runtimeKind: RuntimeKind { .kubernetes }

    var adoptionSource: (any AdoptionSource)? { StatefulSetSource(runtime: runtime) }

    /// `StatefulSetSource` has done the checks.
    func adoptionBlocker(at clientURL: String) async -> String? { nil }
}
