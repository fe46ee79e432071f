import AgentProtocol
import Controller
import KubernetesAPI
package import Planning
import Synchronization

/// Recognizes a record that was put back from an older copy, such as a backup of the namespace.
package struct RollbackCheck {
    private let record: ClusterRecord
    private let epoch: UInt64
    private let hasSentOrders: Bool

    /// - Parameter epoch: This operator's, which it took by raising the ConfigMap's.
    package init(_ record: ClusterRecord, epoch: UInt64, hasSentOrders: Bool) {
        self.record = record
        self.epoch = epoch
        self.hasSentOrders = hasSentOrders
    }

    /// What shows that a volume of this cluster has seen a later record; nil if nothing does.
    package func evidence(from member: String, epoch seen: UInt64, copy: ClusterRecord?) -> String?
    {
        if seen > epoch || (seen == epoch && !hasSentOrders) {
            return "the agent of \(member) has received orders of epoch \(seen)"
        }
        // Repeating a finished recovery would delete the data of the member that it built.
        if let copy, copy.incarnation > record.incarnation {
            return "the copy of \(member) has the later incarnation \(copy.incarnation)"
        }
        // A recovery's seed is ahead of the record.
        guard let copy, record.recovery == nil, copy.nextOrdinal > record.nextOrdinal else {
            return nil
        }
        return "the copy of \(member) has members that were added later"
    }
}

extension PodRuntime {
    /// Whether `maintain` may act on the record. The first call checks all PVCs and running agents,
    /// because an old record does not name the newer members and would have their Pods deleted.
    func isCurrent(_ record: ClusterRecord) async -> Bool {
        if records.rollback != nil { return false }
        if memory.withLock({ $0.hasCheckedRollback }) { return true }
        let pods = context.pods().filter { pod in
            let labels = pod.labels
            return labels[MetadataKey.uid] == record.uid && labels[MetadataKey.incarnation] != nil
        }
        do throws(OperatorError) {
            for claim in context.claims() where claim.labels[MetadataKey.uid] == record.uid {
                records.check(revision: claim.recordRevision, of: "PVC \(claim.name)")
            }
            if !pods.isEmpty { try await ensureSecret(record) }
            let check = rollbackCheck(record)
            let responses = await readTraces(from: pods)
            for (name, response) in responses.sorted(by: { $0.key < $1.key }) {
                guard case .success(let report) = response, report.trace.stampedUID == record.uid
                else { continue }
                let why = check.evidence(from: name, epoch: report.epoch, copy: report.trace.copy)
                if let why { try await records.refuseRollback(because: why) }
                records.check(revision: report.revision, of: "the agent of \(name)")
            }
            if let why = records.rollback { try await records.refuseRollback(because: why) }
        } catch {
            if error != memory.withLock({ $0.sharedError }) {
                warn("cannot confirm that the cluster record is current", error)
            }
            memory.withLock { $0.sharedError = error }
            return false
        }
        memory.withLock { $0.hasCheckedRollback = true }
        return true
    }

    /// Checks the latest reports, which include agents that started after `isCurrent` asked.
    func checkReportedEpochs(_ record: ClusterRecord) async throws(OperatorError) {
        if let why = records.rollback { try await records.refuseRollback(because: why) }
        let check = rollbackCheck(record)
        for name in record.members.map(\.name) {
            guard let report = entry(of: name).evidence.report, report.volume.state == .intact,
                let why = check.evidence(from: name, epoch: report.epoch, copy: nil)
            else { continue }
            try await records.refuseRollback(because: why)
        }
    }

    private func rollbackCheck(_ record: ClusterRecord) -> RollbackCheck {
        let hasSentOrders = memory.withLock { $0.sequence > 0 }
        return RollbackCheck(record, epoch: records.epoch, hasSentOrders: hasSentOrders)
    }
}
