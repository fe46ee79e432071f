package import ClusterAPI

package struct MemberRemoval: Hashable, Sendable, Codable {
    package enum Cause: String, Hashable, Sendable, Codable {
        /// The spec asks for fewer members.
        case scaledDown
        case dataLost
        case dataDamaged
        /// Its data differs from the majority's.
        case dataDiffers
        /// It has not served for too long.
        case unhealthy
        /// A user removed it from the member list, or asked the operator to.
        case removed
        /// As a learner it made no progress.
        case fellBehind

        /// The member is to be replaced.
        fileprivate var isFinal: Bool { self != .scaledDown }
    }

    package var cause: Cause
    package var why: String
    package var at: Timestamp
    /// When it was removed from the member list; nil while it may still be listed.
    package var unlistedAt: Timestamp?
    /// True if a user asked for the replacement, and otherwise nil. It is not a cause, because
    /// agents of earlier releases could not decode a new one.
    package var isRequested: Bool?
    /// True if it is scaled down for a restore, which needs its room or cannot stop it; else nil.
    package var isForRestore: Bool?

    package init(_ cause: Cause, _ why: String, at: Timestamp, unlistedAt: Timestamp? = nil) {
        self.cause = cause
        self.why = why
        self.at = at
        self.unlistedAt = unlistedAt
    }

    /// The member is being replaced. It is started again only if a quorum needs it.
    package var isFinal: Bool { cause.isFinal }

    /// The member's data has diverged, or may have after a removal outside the operator.
    package var isSuspect: Bool {
        cause == .dataDiffers || cause == .removed && isRequested != true
    }
}

package struct RemovedMember: Hashable, Sendable, Codable {
    package var member: String
    /// Nil if the cluster never added it.
    package var id: EtcdMemberID?
    package var wasVoter: Bool
    package var cause: MemberRemoval.Cause
    package var at: Timestamp
    /// The ordinal of the next member allocated after the removal.
    package var successor: Int?
    /// See `MemberRemoval.isRequested`.
    package var isRequested: Bool?
    /// Its slot; nil in records written before this field existed.
    package var slot: ClusterRecord.Slot?
    /// The timeline number at its removal; nil if an earlier release removed it.
    package var incarnation: Int?
    /// See `MemberRemoval.isForRestore`.
    package var isForRestore: Bool?
}

extension ClusterRecord {
    /// The removed members of a timeline that had nothing that its other members lack. One that a
    /// user removed, as `--force-new-cluster` does, may hold the last copy of an acknowledged
    /// write. So may one whose data was found wrong, or that a restore removed unchecked.
    package func redundantMembers(ofTimeline number: Int) -> [String] {
        let harmless: [MemberRemoval.Cause] = [.scaledDown, .unhealthy, .fellBehind, .dataLost]
        return departed.filter { $0.incarnation ?? 1 == number && harmless.contains($0.cause) }
            .filter { $0.isForRestore != true }.map(\.member)
    }

    private static let secondsBetweenReplacements: Int64 = 3600

    /// The last voter replaced within the past hour. While there is one, no other voter is replaced
    /// (safety rule 15). A removal that a user decided does not count.
    package func recentVoterReplacement(at now: Timestamp) -> RemovedMember? {
        recentReplacements(at: now).last { $0.wasVoter && $0.cause != .removed }
    }

    /// The removed members that were marked for replacement within the past hour.
    package func recentReplacements(at now: Timestamp) -> [RemovedMember] {
        departed.filter { departed in
            // Ignore future times, so that a clock set back does not block replacements for long.
            let seconds = now.seconds - departed.at.seconds
            return departed.cause != .scaledDown
                && (0..<ClusterRecord.secondsBetweenReplacements).contains(seconds)
        }
    }

    /// A warning if members have been removed outside the operator more than once within an hour.
    func repeatedRemovals(at now: Timestamp) -> String? {
        let gone = recentReplacements(at: now).filter {
            $0.cause == .removed && $0.isRequested != true
        }
        let going = members.filter {
            $0.departure?.cause == .removed && $0.departure?.isRequested != true
        }
        let names = gone.map(\.member) + going.map(\.name)
        guard names.count > 1 else { return nil }
        let suspect = adoption.map { "the release of StatefulSet \($0.statefulSet)" }
        return "something other than the operator keeps removing members "
            + "(\(names.joined(separator: ", ")) within an hour); look for a hook, Job or CronJob"
            + (suspect.map { " of \($0)" } ?? " that runs `etcdctl member remove`")
    }

    /// The member with this ID was one of this cluster's, and is off the member list.
    package func hasRemoved(_ id: EtcdMemberID) -> Bool {
        departed.contains { $0.id == id }
            || members.contains { $0.id == id && $0.departure?.unlistedAt != nil }
    }

    /// A member is marked for replacement, or a replacement does not vote yet.
    package var isReplacing: Bool {
        members.contains { $0.departure?.isFinal == true || !$0.isVoter && isSuccessor($0.ordinal) }
    }

    /// True if the member with this ordinal replaces a voter; false if it scales the cluster up.
    package func isSuccessor(_ ordinal: Int) -> Bool {
        departed.contains { departed in
            guard departed.successor == ordinal, departed.cause.isFinal || departed.id == nil else {
                return false
            }
            // A replaced learner counts only if it was itself replacing a voter.
            return departed.wasVoter || departed.ordinal < ordinal && isSuccessor(departed.ordinal)
        }
    }
}

extension RemovedMember {
    fileprivate var ordinal: Int { member.split(separator: "-").last.flatMap { Int($0) } ?? 0 }
}

extension MemberRemoval.Cause {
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
