/// Bugs that the simulator injects to show that its checkers find them. It tampers with messages
/// and stored state from outside, so the code under test has no branch for any of them.
package struct InjectedBugs: OptionSet, Hashable, Sendable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) {
        self.rawValue = rawValue
    }

    // Bugs in consensus; see `CoreWorld+Bugs`.

    /// An append is accepted although the previous entry's term does not match.
    package static let ignoresAppendTerm = InjectedBugs(rawValue: 1 << 0)
    /// A leader commits entries of earlier terms by counting replicas.
    package static let commitsOldTerms = InjectedBugs(rawValue: 1 << 1)
    /// A learner's acknowledgement counts as a voter's.
    package static let countsLearners = InjectedBugs(rawValue: 1 << 2)
    /// In a joint configuration, a majority of the incoming voters is enough to commit.
    package static let ignoresOutgoing = InjectedBugs(rawValue: 1 << 3)

    // Bugs in storage, reads, watches and leases.

    /// The vote is not persisted.
    package static let forgetsVote = InjectedBugs(rawValue: 1 << 8)
    /// A write counts as durable before it is synced.
    package static let answersBeforeSync = InjectedBugs(rawValue: 1 << 9)
    /// A leader serves reads without confirming its leadership.
    package static let readsWithoutQuorum = InjectedBugs(rawValue: 1 << 10)
    /// A restarted member forgets its applied index.
    package static let appliesTwice = InjectedBugs(rawValue: 1 << 11)
    /// A snapshot lacks the membership.
    package static let forgetsConfState = InjectedBugs(rawValue: 1 << 12)

    /// Events for slow watchers are dropped.
    package static let dropsForSlowWatchers = InjectedBugs(rawValue: 1 << 13)
    /// The last response of a watch catch-up batch is lost if another batch follows.
    package static let losesEndOfSlice = InjectedBugs(rawValue: 1 << 14)
    /// A reopened member restarts its watches from their original revisions.
    package static let beginsWatchesAnew = InjectedBugs(rawValue: 1 << 15)
    /// A progress notification overtakes earlier events.
    package static let progressOvertakes = InjectedBugs(rawValue: 1 << 16)
    /// A new leader counts the time before its election against lease TTLs.
    package static let countsTimeBeforeElection = InjectedBugs(rawValue: 1 << 17)
    /// A restarted member loses its leases but keeps their keys.
    package static let forgetsLeases = InjectedBugs(rawValue: 1 << 18)
    /// A follower renews a lease without asking the leader.
    package static let renewsAsFollower = InjectedBugs(rawValue: 1 << 19)

    /// A member is repeatedly told that many ticks are overdue.
    package static let alwaysLate = InjectedBugs(rawValue: 1 << 20)
    /// A member serves clients before it has caught up.
    package static let servesAtOnce = InjectedBugs(rawValue: 1 << 21)

    package static let all: [(name: String, bug: InjectedBugs)] = [
        ("ignoresAppendTerm", .ignoresAppendTerm),
        ("commitsOldTerms", .commitsOldTerms),
        ("countsLearners", .countsLearners),
        ("ignoresOutgoing", .ignoresOutgoing),
        ("forgetsVote", .forgetsVote),
        ("answersBeforeSync", .answersBeforeSync),
        ("readsWithoutQuorum", .readsWithoutQuorum),
        ("appliesTwice", .appliesTwice),
        ("forgetsConfState", .forgetsConfState),
        ("dropsForSlowWatchers", .dropsForSlowWatchers),
        ("losesEndOfSlice", .losesEndOfSlice),
        ("beginsWatchesAnew", .beginsWatchesAnew),
        ("progressOvertakes", .progressOvertakes),
        ("countsTimeBeforeElection", .countsTimeBeforeElection),
        ("forgetsLeases", .forgetsLeases),
        ("renewsAsFollower", .renewsAsFollower),
        ("alwaysLate", .alwaysLate),
        ("servesAtOnce", .servesAtOnce),
    ]
}
