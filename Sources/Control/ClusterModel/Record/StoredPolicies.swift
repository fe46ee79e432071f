import ClusterAPI

/// An agent of 0.5.0 cannot decode the policy `AcceptLoss`. So a stored record has `Automatic` in
/// its place, and this key lists those places, such as `accepted.quorumLoss`. If the agent drops
/// the key from its copy, the cautious policy is left.
struct StoredPolicies: Codable {
    private let acceptsLoss: [String]?

    /// Takes the value out of a record that is about to be encoded.
    init(removingFrom record: inout ClusterRecord) {
        var places: [String] = []
        record.changePolicies { place, policy in
            guard policy == .acceptLoss else { return }
            places.append(place)
            policy = .automatic
        }
        acceptsLoss = places.isEmpty ? nil : places
    }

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
