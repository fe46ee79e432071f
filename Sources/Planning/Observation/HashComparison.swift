/// The members' answers to one question: what is the hash of all you hold at this revision?
package struct HashComparison: Hashable, Sendable {
    package struct Answer: Hashable, Sendable {
        package var hash: UInt32
        /// Two hashes can be compared only when the same history had been dropped.
        package var compactRevision: Int64

        package init(hash: UInt32, compactRevision: Int64) {
            self.hash = hash
            self.compactRevision = compactRevision
        }
    }

    /// What the answers say of the voters (safety rule 19).
    package enum Verdict: Hashable, Sendable {
        case agreed
        /// A strict majority of all voters agrees, and these differ from it.
        case minority([String])
        /// They differ, and no majority agrees, whatever the others would answer.
        case split
        /// All is equal as far as they have come, and these, half of the voters or more, have left
        /// out what another has. They are not outvoted, and neither is that one.
        case stalled([String])
        /// They differ, and these, which could not be compared, may make a majority.
        case undecided([String])
        /// Too few have answered in a way that can be compared.
        case unknown
    }

    /// On the monotonic clock.
    package var at: Duration
    package var revision: Int64
    /// By the member's name; those that gave none are not in it.
    package var answers: [String: Answer]
    /// Members that have applied all of the log and yet have not come to the revision: they have
    /// left out writes.
    package var behind: Set<String> = []
    /// The same of the newest revision that any member has told; it includes `behind`.
    package var shortOfNewest: Set<String> = []

    package init(at: Duration, revision: Int64, answers: [String: Answer]) {
        self.at = at
        self.revision = revision
        self.answers = answers
    }

    /// The revision at which to compare: the newest that more than half of these have come to; nil
    /// of none. At the newest that all have, a member that takes no writes any more holds what the
    /// others do (etcd-io/etcd#11651).
    package static func revision(among revisions: [Int64]) -> Int64? {
        revisions.filter { revision in
            VoterSet.isMajority(revisions.count { $0 >= revision }, of: revisions.count)
        }.max()
    }

    /// - Parameter lost: Voters that have no data that could be compared, and will have none.
    package func verdict(voters: [String], lost: Set<String> = []) -> Verdict {
        let given = voters.compactMap { answers[$0] }
        let counts = Dictionary(grouping: given) { $0 }.mapValues(\.count)
        if let (right, count) = counts.first(where: {
            VoterSet.isMajority($0.value, of: voters.count)
        }) {
            let differing = voters.filter { name in
                guard let answer = answers[name] else { return behind.contains(name) }
                return answer.compactRevision == right.compactRevision && answer.hash != right.hash
            }
            if !differing.isEmpty { return .minority(differing) }
            let stalled = voters.filter(shortOfNewest.contains)
            if !VoterSet.isMajority(voters.count - stalled.count, of: voters.count) {
                return .stalled(stalled)
            }
            return count == voters.count ? .agreed : .unknown
        }
        // Those that can be compared with each other and differ. Who is behind differs from all.
        let histories = Dictionary(grouping: counts) { $0.key.compactRevision }
            .filter { $0.value.count > 1 || voters.contains(where: behind.contains) }
        var verdict = Verdict.unknown
        for (compactRevision, groups) in histories.sorted(by: { $0.key < $1.key }) {
            let missing = voters.filter { name in
                !lost.contains(name) && !behind.contains(name)
                    && answers[name]?.compactRevision != compactRevision
            }
            let most = groups.map(\.value).max() ?? 0
            guard VoterSet.isMajority(most + missing.count, of: voters.count) else { return .split }
            if verdict == .unknown { verdict = .undecided(missing) }
        }
        return verdict
    }
}

extension HashComparison.Verdict {
    /// Some voter holds data that others do not.
    var isBad: Bool {
        switch self {
        case .minority, .split, .stalled, .undecided: true
        case .agreed, .unknown: false
        }
    }
}

extension HashComparison.Verdict: CustomStringConvertible {
    package var description: String {
        switch self {
        case .agreed: "all hashes match"
        case .minority(let names):
            "the data of \(names.joined(separator: ", ")) differs from the majority's"
        case .split: "the hashes differ and no majority agrees"
        case .stalled(let names):
            "the latest writes are missing from \(names.joined(separator: ", ")), but not from all "
                + "members"
        case .undecided(let names):
            "the hashes differ, and a majority depends on \(names.joined(separator: ", "))"
        case .unknown: "too few hashes could be compared"
        }
    }
}
