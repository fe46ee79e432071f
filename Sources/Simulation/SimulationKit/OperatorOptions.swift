import SeededRandom

package struct OperatorOptions: Hashable, Sendable {
    /// The initial `spec.replicas`.
    package var replicas = 3
    /// Seconds, as in the spec's `healing`.
    package var unhealthyAfter = 20
    package var replaceAfter = 60
    package var learnerTimeout = 600
    package var quorumLossAfter = 30
    /// Seconds between hash checks.
    package var hashCheck = 60
    /// The share of rounds in which a follower accepts no entries.
    package var lag = 0.1
    /// The longest normal response latency, in microseconds.
    package var slowest = 20_000
    /// The size of an existing cluster to adopt; 0 for none.
    package var guests = 0
    /// Whether `quorumLoss.policy` is `Manual`.
    package var asksForConsent = false
    /// Whether the spec begins without `spec.tls.mode`.
    package var usesDefaultTLS = false
    /// Whether the fault `damage` hits all or most WALs at once, and leaves the databases intact.
    package var damagesMany = false
    /// Whether that fault also damages the record of one key.
    package var damagesRecords = false
    /// Members report their index, which a long history fills, and need no defragmentation.
    package var reclaimsSpace = false
    /// Whether each learner's database is as large as the default quota.
    package var hasLargeLearners = false
    /// Whether the fault `memberStop` makes a member receive a slow snapshot instead.
    package var receivesSlowly = false
    package var mistake: OperatorBug?

    static func swarm(_ generator: inout Generator) -> OperatorOptions {
        var options = OperatorOptions()
        options.replicas = generator.pick([1, 2, 3, 3, 3, 3, 4, 5])
        options.unhealthyAfter = generator.pick([5, 20, 60])
        options.replaceAfter = options.unhealthyAfter + generator.pick([10, 60, 300])
        options.learnerTimeout = generator.pick([60, 600])
        options.quorumLossAfter = generator.pick([1, 30, 120])
        options.hashCheck = generator.pick([60, 600])
        options.lag = generator.pick([0, 0.1, 0.4])
        options.slowest = generator.pick([5_000, 50_000, 900_000])
        // A separate generator keeps the other draws unchanged.
        var other = generator
        if other.below(8) == 0 { options.guests = other.pick([1, 3]) }
        options.asksForConsent = other.below(4) == 0
        options.usesDefaultTLS = other.below(3) != 0
        options.damagesMany = other.below(4) == 0
        return options
    }
}

extension OperatorOptions: CustomStringConvertible {
    package var description: String {
        var parts: [String] = [
            "\(replicas) replicas", "unhealthyAfter \(unhealthyAfter)s",
            "replaceAfter \(replaceAfter)s", "learnerTimeout \(learnerTimeout)s",
            "quorumLoss.after \(quorumLossAfter)s", "hashCheck \(hashCheck)s",
            "follower lag probability \(lag)", "responses within \(slowest)µs",
        ]
        if guests > 0 { parts.append("adopts a \(guests)-member cluster") }
        if asksForConsent { parts.append("quorumLoss.policy Manual") }
        if usesDefaultTLS { parts.append("the default TLS mode") }
        if damagesMany { parts.append("damage to many WALs") }
        if reclaimsSpace { parts.append("space comes back by itself") }
        if damagesRecords { parts.append("damaged records") }
        if hasLargeLearners { parts.append("learners that fill the quota") }
        if receivesSlowly { parts.append("slow snapshots") }
        if let mistake { parts.append("injected bug \(mistake.rawValue)") }
        return parts.joined(separator: ", ")
    }
}
