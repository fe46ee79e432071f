extension Step {
    /// The serving voter that this step takes out of service, and the other serving voters. Nil
    /// if that member is down or stopping already, and for a stop of the whole cluster.
    package func disruption(in seen: Observation) -> (member: String, others: [String])? {
        let voters = seen.serving.filter { !$0.probe.isLearner && !$0.isStopping }
        let name: String?
        switch self {
        case .update, .restart, .defragment, .rollBack, .retirePod: name = target
        case .remove(let id): name = voters.first { $0.probe.memberID == id }?.name
        default: return nil
        }
        let names = voters.map(\.name)
        guard let name, names.contains(name) else { return nil }
        return (member: name, others: names.filter { $0 != name })
    }
}
