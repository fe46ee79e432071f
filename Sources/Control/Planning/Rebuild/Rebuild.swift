/// Gives a cluster new first members, the *seeds*, with data from a backup, a surviving member or
/// a followed delta log. If only one seed can be built, the others join it as in a scale-up.
///
/// - `Restore/` decides which restore is due, and prepares its seeds while the old members serve.
/// - `Switch/` stops the old members, puts the seeds in their place and retires them. A recovery
///   from a lost quorum is a switch without preparation.
/// - `Standby/` keeps a seed's data current until its promotion, with no old members to stop.
package enum Rebuild: Hashable, Sendable {
    /// The reserved seeds keep copies of the data of the standby's only member.
    case standby(ReservedSeed?)
    /// A new cluster gets its first data from a backup. There is no old cluster to return to.
    case cloning(Recovery, ReservedSeed?)
    /// The old members serve while the seeds are built, or released.
    case preparing(ReservedSeed)
    /// Clients wait. Nothing is reserved once the seeds are members.
    case switching(Recovery, ReservedSeed?)
}

extension ClusterRecord {
    package var isStandby: Bool {
        if case .rebuilding(.standby) = storedActivity { true } else { false }
    }

    /// Set from the decision to stop the old members until they are retired.
    package var recovery: Recovery? {
        get {
            switch storedActivity {
            case .rebuilding(.cloning(let recovery, _)), .rebuilding(.switching(let recovery, _)):
                recovery
            default: nil
            }
        }
        set { enter(phase, recovery: newValue, seed: reservedSeed) }
    }

    /// Set from the start of a rebuild until its seeds have replaced the old members.
    package var reservedSeed: ReservedSeed? {
        get {
            switch storedActivity {
            case .rebuilding(.preparing(let seed)): seed
            case .rebuilding(.standby(let seed)): seed
            case .rebuilding(.cloning(_, let seed)), .rebuilding(.switching(_, let seed)): seed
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
