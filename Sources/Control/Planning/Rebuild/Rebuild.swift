/// Gives a cluster a new first member, the *seed*, with data from a backup, a surviving member or
/// a followed delta log. The other members then join it as they would in a scale-up.
///
/// - `Restore/` decides which restore is due, and prepares its seed while the old members serve.
/// - `Switch/` stops the old members, puts the seed in their place and retires them. A recovery
///   from a lost quorum is a switch without preparation.
/// - `Standby/` keeps a seed's data current until its promotion, with no old members to stop.
package enum Rebuild: Hashable, Sendable {
    case standby
    /// A new cluster gets its first data from a backup. There is nothing to go back to.
    case cloning(Recovery)
    /// The old members serve while the seed is built.
    case preparing(ReservedSeed)
    /// Clients wait. The seed is nil unless one was reserved beforehand.
    case switching(Recovery, ReservedSeed?)
}

extension ClusterRecord {
    package var isStandby: Bool { storedActivity == .rebuilding(.standby) }

    /// Set from the decision to stop the old members until they are retired.
    package var recovery: Recovery? {
        get {
            switch storedActivity {
            case .rebuilding(.cloning(let recovery)), .rebuilding(.switching(let recovery, _)):
                recovery
            default: nil
            }
        }
        set { enter(phase, recovery: newValue, seed: reservedSeed) }
    }

    /// Set from the preparation of a requested restore until its seed has replaced the old members.
    package var reservedSeed: ReservedSeed? {
        get {
            switch storedActivity {
            case .rebuilding(.preparing(let seed)): seed
            case .rebuilding(.switching(_, let seed)): seed
            default: nil
            }
        }
        set { enter(phase, recovery: recovery, seed: newValue) }
    }

    /// A rebuild may run processes on data that belongs to no recorded member.
    package var isRebuilding: Bool { recovery != nil || reservedSeed != nil }

    mutating func enter(_ phase: Phase, recovery: Recovery?, seed: ReservedSeed?) {
        guard let next = Activity(phase, isStandby: isStandby, recovery: recovery, seed: seed)
        else { fatalError("\(name) cannot be rebuilt in its state \(activity)") }
        activity = next
    }
}
