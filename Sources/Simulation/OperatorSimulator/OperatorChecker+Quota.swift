import ClusterAPI
import ClusterModel

extension OperatorChecker {
    /// A change of engine or an adoption promotes no learner that has filled its quota, unless the
    /// cluster is short of voters. NOSPACE causes no needless defragmentation.
    func checkQuota(_ plan: Plan, _ seen: Observation) {
        if case .defragment(let name)? = plan.steps.first, !seen.defragmentDue.contains(name),
            seen.member(name)?.probe.reclaimsSpace == true
        {
            report(Self.quota, "\(name) is defragmented, although its quota counts no unused space")
        }
        guard case .promote(let name)? = plan.steps.first, case .read(let record) = seen.record,
            let launch = record.member(name)?.launch, let quota = launch.quota,
            let size = seen.member(name)?.probe.dbSizeInUse, size >= quota.bytes,
            record.activity.isAdopting || launch.isEmbedded != record.applied.spec.isEmbedded,
            record.voters.count >= seen.spec.replicas
        else { return }
        report(Self.quota, "\(name) is promoted with \(size) bytes and a quota of \(quota)")
    }
}
