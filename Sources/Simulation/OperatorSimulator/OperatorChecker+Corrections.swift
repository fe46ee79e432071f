import ClusterAPI
import ClusterModel
import SimulationKit

/// Rule 39: a member that does not serve may restart with other settings without a healthy quorum.
extension OperatorChecker {
    /// Whether the rule allows this stop, judged by the record and this reconcile's probes.
    func isCorrection(of id: UInt64, _ run: OperatorRun) -> Bool {
        let own = EtcdMemberID(id)
        guard let record = world.record, !run.said.contains(own),
            record.members.first(where: { $0.id == own })?.next != nil
        else { return false }
        checkRestartInLockout(of: id, in: record, run)
        let managed = record.members.filter { $0.isVoter && $0.departure?.unlistedAt == nil }
        let voters = managed.compactMap(\.id) + (record.unmanagedVoters ?? []).map(\.id)
        return voters.count < 3 || !record.activity.hasBootstrapped
            || voters.allSatisfy { other in
                other == own || run.said.contains(other) || run.denied.contains(other.number ?? 0)
            }
    }

    /// The members are fine, so an edit may cost one of them a restart, and no more.
    private func checkRestartInLockout(of id: UInt64, in record: ClusterRecord, _ run: OperatorRun)
    {
        guard world.lockout != nil, run.denied.contains(id) else { return }
        world.stage.count(.restartedInLockout)
        let edit = "generation \(record.accepted.metadata.generation) of \(record.clusterID)"
        if let other = world.lockout?.restarted.updateValue(id, forKey: edit), other != id {
            let names = [other, id].map { String($0, radix: 16) }.joined(separator: " and ")
            report(Self.quorum, "a locked-out operator restarted \(names) for \(edit)")
        }
    }
}

/// Every member denies the operator access, whatever its settings.
struct Lockout {
    /// The member that was restarted meanwhile, for each edit.
    var restarted: [String: UInt64] = [:]
}
