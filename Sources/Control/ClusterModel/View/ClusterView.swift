package import ClusterAPI

/// A cluster that has a record, as the rules see it. It is built once for each plan.
package final class ClusterView: Sendable {
    package let record: ClusterRecord
    package let seen: Observation
    /// In the order of the record.
    package let members: [MemberView]
    /// The member list, if a quorum of this cluster has confirmed it.
    package let list: MemberList?
    package let voters: VoterSet
    package let leaderID: EtcdMemberID?

    package init(_ record: ClusterRecord, _ observation: Observation) {
        var seen = observation
        seen.record = .read(record)
        self.record = record
        self.seen = seen
        members = record.members.map { MemberView($0, seen) }
        list = seen.confirmedList
        voters = VoterSet(list, seen)
        leaderID = seen.leaderID
    }

    /// Nil without a usable record.
    package convenience init?(_ seen: Observation) {
        guard case .read(let record) = seen.record else { return nil }
        self.init(record, seen)
    }

    package var spec: ClusterSpec { seen.spec }

    /// Neither `down`, a deletion, `replicas: 0` nor the operator's exit keeps the members stopped.
    package var isMeantToRun: Bool {
        record.desired == .up && !seen.isOperatorExiting
            && (spec.replicas > 0 || !record.activity.permits(.shutdown))
    }

    /// The members that are not marked for removal.
    package var staying: [MemberView] { members.filter { !$0.isLeaving } }

    /// The members whose removal other membership changes wait for.
    package var leaving: [MemberView] {
        members.filter { $0.lifecycle == .removing || $0.lifecycle == .removed && !$0.isStuck }
    }

    package var leader: MemberView? { members.first(where: isLeader) }

    package func permits(_ operation: Operation) -> Bool { seen.obstacle(to: operation) == nil }

    package func member(_ name: String) -> MemberView? { members.first { $0.name == name } }

    package func isLeader(_ member: MemberView) -> Bool {
        member.id != nil && member.id == leaderID
    }

    /// Time since a moment on the monotonic clock.
    package func elapsed(since moment: Duration) -> Duration { seen.now.monotonic - moment }

    /// For messages: `90s`.
    package func seconds(since moment: Duration?) -> String {
        "\(elapsed(since: moment ?? seen.now.monotonic).components.seconds)s"
    }

    /// An unreachable member has not served for this long.
    package func isUnreachable(_ member: MemberView, for duration: Duration) -> Bool {
        member.health == .unreachable && hasNotServed(member, for: duration)
    }

    package func hasNotServed(_ member: MemberView, for duration: Duration) -> Bool {
        member.observed.unservedSince.map { elapsed(since: $0) >= duration } ?? false
    }

    /// A member that is marked for removal is off the member list, and its vote is not needed.
    package func hasLeft(_ member: MemberView) -> Bool {
        guard member.isLeaving else { return false }
        if let list, list.entry(member.id) == nil { return true }
        // The others may not know that its removal was committed. They then need its vote once
        // more to elect a leader.
        return member.lifecycle == .removed && !members.contains(where: \.isLeaderless)
    }
}
