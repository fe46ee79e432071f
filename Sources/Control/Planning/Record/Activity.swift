/// What a cluster is doing. These states exclude each other. A rollout, the desired state and a
/// pending safety backup overlap with them, and so are separate fields of the record.
package enum Activity: Hashable, Sendable {
    /// Names, addresses and the token are chosen; nothing has run.
    case planned
    /// The first members may have run, and the cluster has not served yet.
    case bootstrapping
    case serving
    /// Some members still run outside the operator. The value is nil unless they are Pods.
    indirect case adopting(Adoption?)
    indirect case rebuilding(Rebuild)

    /// Whether data may exist (safety rule 11, bootstrap once).
    package var phase: ClusterRecord.Phase {
        switch self {
        case .planned, .rebuilding(.standby): .planned
        case .bootstrapping, .rebuilding(.cloning): .started
        case .serving, .adopting, .rebuilding(.preparing), .rebuilding(.switching): .bootstrapped
        }
    }
}

extension Activity {
    /// From the fields in which the record stores it; nil if they contradict each other.
    init?(
        _ phase: ClusterRecord.Phase,
        isStandby: Bool = false,
        recovery: Recovery?,
        seed: ReservedSeed?
    ) {
        switch (phase, isStandby, recovery, seed) {
        // Older releases wrote `started` into the members' copies of a standby's record.
        case (.planned, true, nil, _), (.started, true, nil, _): self = .rebuilding(.standby(seed))
        case (.planned, false, nil, nil): self = .planned
        case (.started, false, nil, nil): self = .bootstrapping
        case (.started, false, let recovery?, _): self = .rebuilding(.cloning(recovery, seed))
        // A record that was rebuilt from such a copy kept the flag after its promotion.
        case (.bootstrapped, _, nil, nil): self = .serving
        case (.bootstrapped, _, nil, let seed?): self = .rebuilding(.preparing(seed))
        case (.bootstrapped, _, let recovery?, _):
            self = .rebuilding(.switching(recovery, seed))
        default: return nil
        }
    }
}

extension ClusterRecord {
    package var activity: Activity {
        get { storedActivity == .serving && isAdopting ? .adopting(adoption) : storedActivity }
        set {
            if case .adopting = newValue {
                storedActivity = .serving
            } else {
                storedActivity = newValue
            }
        }
    }

    package var phase: Phase { storedActivity.phase }
}
