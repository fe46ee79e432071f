package import ClusterAPI
package import ClusterModel
package import Controller
package import ProcessesAndFiles

/// Gives members ports of this machine.
package struct PortPlacement: Placement {
    private let ports: Ports
    private let blocker: @Sendable (String) -> String?

    package init(
        _ ports: Ports,
        adoptionBlocker: @escaping @Sendable (String) -> String? = SupervisorCheck.objection
    ) {
        self.ports = ports
        blocker = adoptionBlocker
    }

    package func place(
        members count: Int,
        for spec: ClusterSpec,
        uid: String
    ) async throws(OperatorError) -> [ClusterRecord.Slot] {
        try ports.allocate(count, in: spec.network, uid: uid, withMetrics: spec.usesMetricsPorts)
    }

    package func confirmPlacement(
        of record: ClusterRecord
    ) async throws(OperatorError) -> [ClusterRecord.Slot] {
        do throws(OperatorError) {
            try ports.probe(record.slots, withMetrics: record.usesMetricsPorts)
            return record.slots
        } catch {
            let spec = record.applied.spec
            guard error.code == .portInUse, spec.network.basePort == 0 else { throw error }
            return try await place(members: record.slots.count, for: spec, uid: record.uid)
        }
    }

    package func checkFree(
        _ slots: [ClusterRecord.Slot],
        for record: ClusterRecord
    ) async throws(OperatorError) {
        try ports.checkFree(slots, uid: record.uid, withMetrics: record.usesMetricsPorts)
    }

    package func checkMetricsPorts(
        of slots: [ClusterRecord.Slot],
        uid: String
    ) async throws(OperatorError) {
        try ports.checkMetricsPorts(of: slots, uid: uid)
    }

    package func fault(ofAddress address: String) async -> String? {
        ports.fault(ofAddress: address)
    }

    package func placeNewMember(
        of record: ClusterRecord,
        in network: ClusterSpec.Network
    ) async throws(OperatorError) -> ClusterRecord.Slot {
        try ports.extend(record, in: network)
    }

    package func reserve(_ record: ClusterRecord) async { ports.reserve(record) }

    package func release(uid: String) async { ports.release(uid: uid) }

    package func adoptionBlocker(at clientURL: String) async -> String? { blocker(clientURL) }

    package var runtimeKind: RuntimeKind { .machine }

    package var adoptionSource: (any AdoptionSource)? { nil }
}
