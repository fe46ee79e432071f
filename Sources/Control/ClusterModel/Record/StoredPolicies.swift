import ClusterAPI

/// 0.6.0 stored the policy `AcceptLoss` as `Automatic`, and listed those places in this key, such
/// as `accepted.quorumLoss`.
struct StoredPolicies: Decodable {
    private let acceptsLoss: [String]?

    func apply(to record: inout ClusterRecord) {
        guard let acceptsLoss else { return }
        record.changePolicies { place, policy in
            if policy == .automatic, acceptsLoss.contains(place) { policy = .acceptLoss }
        }
    }
}

private typealias PolicyChange = (String, inout ClusterSpec.QuorumLoss.Policy) -> Void

extension ClusterRecord {
    fileprivate mutating func changePolicies(_ change: PolicyChange) {
        if let new = accepted.changingPolicies(in: "accepted", change) { accepted = new }
        if let new = applied.changingPolicies(in: "applied", change) { applied = new }
        if let new = rollout?.target.changingPolicies(in: "target", change) {
            rollout?.target = new
        }
        if let new = rollout?.goal.changingPolicies(in: "goal", change) { rollout?.goal = new }
    }
}

extension EtcdCluster {
    /// Nil if nothing changes, so that the record keeps sharing its resources.
    fileprivate func changingPolicies(in place: String, _ change: PolicyChange) -> EtcdCluster? {
        var healing = spec.healing
        change(place + ".quorumLoss", &healing.quorumLoss.policy)
        change(place + ".dataLoss", &healing.dataLoss.policy)
        guard healing != spec.healing else { return nil }
        var changed = self
        changed.spec.healing = healing
        return changed
    }
}
