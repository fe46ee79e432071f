package import ClusterAPI

/// Why a member leaves its cluster, and since when it does.
package struct Departure: Hashable, Sendable, Codable {
    package enum Cause: String, Hashable, Sendable, Codable {
        /// Fewer members are wanted.
        case scaledDown
        case dataLost
        case dataDamaged
        /// Its data differs from what the majority has.
        case dataDiffers
        /// It has not served for too long.
        case unhealthy
        /// Somebody else took it off the cluster's member list.
        case removed
        /// As a learner it made no progress.
        case fellBehind

        /// Another member shall take the place.
        fileprivate var isFinal: Bool { self != .scaledDown }
    }

    package var cause: Cause
    /// For people.
    package var why: String
    package var at: Timestamp
    /// When the cluster had taken it off its list; nil while it may be listed.
    package var unlistedAt: Timestamp?

    package init(_ cause: Cause, _ why: String, at: Timestamp, unlistedAt: Timestamp? = nil) {
        self.cause = cause
        self.why = why
        self.at = at
        self.unlistedAt = unlistedAt
    }

    /// The member is given up; it is started again only where no quorum does without it.
    package var isFinal: Bool { cause.isFinal }
}

/// A member that is no more.
package struct Departed: Hashable, Sendable, Codable {
    package var member: String
    /// Nil when the cluster had never added it.
    package var id: EtcdMemberID?
    package var wasVoter: Bool
    package var cause: Departure.Cause
    package var at: Timestamp
    /// The ordinal of the member that came next, or will.
    package var successor: Int?
    /// Where it listened; nil in records of before that was kept.
    package var slot: ClusterRecord.Slot?

    package init(
        member: String,
        id: EtcdMemberID?,
        wasVoter: Bool,
        cause: Departure.Cause,
        at: Timestamp,
        successor: Int? = nil,
        slot: ClusterRecord.Slot? = nil
    ) {
        self.member = member
        self.id = id
        self.wasVoter = wasVoter
        self.successor = successor
        self.slot = slot
        self.cause = cause
        self.at = at
    }
}

extension ClusterRecord {
    private static let secondsBetweenReplacements: Int64 = 3600

    /// The last voter that was given up within the last hour; while there is one no other is
    /// (safety rule 15). Whom somebody else removed was no choice of ours.
    package func replacedLately(at now: Timestamp) -> Departed? {
        givenUpLately(at: now).last { $0.wasVoter && $0.cause != .removed }
    }

    /// The members that were given up within the last hour.
    func givenUpLately(at now: Timestamp) -> [Departed] {
        departed.filter { departed in
            // A clock that was put back shall not forbid anything for long.
            let seconds = now.seconds - departed.at.seconds
            return departed.cause != .scaledDown
                && (0..<ClusterRecord.secondsBetweenReplacements).contains(seconds)
        }
    }

    /// A member was given up, and the one that comes for it has no vote yet.
    package var isReplacing: Bool {
        members.contains { $0.departure?.isFinal == true || !$0.isVoter && isSuccessor($0.ordinal) }
    }

    /// True when the member with this ordinal takes the place of a voter that was given up; false
    /// when it makes the cluster larger.
    func isSuccessor(_ ordinal: Int) -> Bool {
        departed.contains { departed in
            guard departed.successor == ordinal, departed.cause.isFinal else { return false }
            // A learner that was given up: for whom had it come?
            return departed.wasVoter || departed.ordinal < ordinal && isSuccessor(departed.ordinal)
        }
    }
}

extension Departed {
    fileprivate var ordinal: Int { member.split(separator: "-").last.flatMap { Int($0) } ?? 0 }
}

extension Departure.Cause {
    /// For conditions and events.
    package var reason: Reason {
        switch self {
        case .scaledDown: .scaledDown
        case .dataLost: .dataLost
        case .dataDamaged: .dataDamaged
        case .dataDiffers: .dataDiffers
        case .unhealthy: .memberUnhealthy
        case .removed: .memberRemoved
        case .fellBehind: .learnerFellBehind
        }
    }
}
