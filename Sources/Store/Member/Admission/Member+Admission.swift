import Raft

/// The states that limit what a member serves. Several can hold at once.
struct Restrictions: OptionSet {
    let rawValue: UInt8

    /// It is joining, and has not applied the entry that added it. It may have no keys or users.
    static let empty = Restrictions(rawValue: 1 << 0)
    /// It has just started, and knows no leader yet.
    static let starting = Restrictions(rawValue: 1 << 1)
    /// It knows a leader, and may lack entries that were committed before it started.
    static let catchingUp = Restrictions(rawValue: 1 << 2)
    /// It has applied what it can, and finds no leader to catch up with.
    static let startedWithoutQuorum = Restrictions(rawValue: 1 << 3)
    static let learner = Restrictions(rawValue: 1 << 4)
    /// Its disk is stalled while the other members make progress.
    static let stalled = Restrictions(rawValue: 1 << 5)
    /// It knows no leader. A call that needs one waits for the election.
    static let leaderless = Restrictions(rawValue: 1 << 6)

    /// Exactly one of these holds until the member has caught up.
    static let notCaughtUp: Restrictions = [.empty, .starting, .catchingUp, .startedWithoutQuorum]
}

/// What to do with a client's call. One that is not served has had no effect.
package enum Admission: Sendable {
    case serve
    /// The member is probably about to serve: hold the call, and ask again.
    case wait
    /// The client should try another member.
    case sendAway
    case refuseAsLearner
    /// The client requires a leader.
    case refuseWithoutLeader
}

extension Member {
    /// Whether the member has applied every entry committed before it started. Until then its keys,
    /// and the users by which it would judge a client, may be arbitrarily old.
    package var hasCaughtUp: Bool { upkeep.isPublished }

    /// - Parameters:
    ///   - callClass: Evaluated only if the member is restricted.
    ///   - requiresLeader: Whether the client prefers an error to waiting for an election.
    package func admission(
        of callClass: @autoclosure () -> CallClass,
        requiresLeader: @autoclosure () -> Bool = false
    ) -> Admission {
        let restrictions = restrictions
        if restrictions.isEmpty { return .serve }
        let blocking = restrictions.subtracting(callClass().servedWhile)
        if blocking.contains(.empty) { return .sendAway }
        if blocking.contains(.learner) { return .refuseAsLearner }
        let lacksLeader = restrictions.contains(.leaderless) && requiresLeader()
        // A client takes `no leader` as final, although other members may serve.
        if lacksLeader, hasCaughtUp { return .refuseWithoutLeader }
        if blocking.isEmpty, !lacksLeader { return .serve }
        return hasJustStarted && !blocking.contains(.stalled) ? .wait : .sendAway
    }

    /// Long enough for an election at the default timeouts. When a whole cluster starts, its
    /// clients have no other member to try.
    private var hasJustStarted: Bool { now < configuration.ticks(milliseconds: 2_000) }

    private var restrictions: Restrictions {
        var all = hasCaughtUp ? [] : startupPhase
        if isLearner { all.insert(.learner) }
        if isBehind { all.insert(.stalled) }
        if !hasLeader { all.insert(.leaderless) }
        return all
    }

    private var startupPhase: Restrictions {
        let isReplaying = appliedIndex < committedIndex
        if membership.member(memberID) == nil { return .empty }
        if hasLeader { return .catchingUp }
        return hasJustStarted || isReplaying ? .starting : .startedWithoutQuorum
    }
}
