import ClusterModel

/// Maintenance requests, which do not change the membership.
extension StepRun {
    func moveLeader(to name: String) async throws(MemberError) -> Outcome {
        guard let old = record.members.first(where: { $0.id != nil && $0.id == seen.leaderID }),
            let id = record.member(name)?.id
        else { throw MemberError(.notYet, "no known leader") }
        let list = try await confirmed(by: seen.healthyVoters(record)).list
        guard let entry = list.entry(id), !entry.isLearner else {
            throw MemberError(.refused, "cannot transfer leadership: \(name) is not a voter")
        }
        try await members.moveLeader(to: id, from: old.clientURL)
        return .changed(from: "leader \(old.name)", to: "leader \(name)")
    }

    /// Compares the voters' data at the newest revision that most of them have.
    func compareHashes() async throws(MemberError) -> Outcome {
        let voters = seen.serving.filter { !$0.probe.isLearner }
        let revisions = voters.compactMap(\.probe.revision)
        guard let revision = HashComparison.revision(among: revisions), revision > 0,
            let newest = revisions.max()
        else { throw MemberError(.notYet, "no member has reported its revision") }
        var found = HashComparison(at: seen.now.monotonic, revision: revision, answers: [:])
        for voter in voters {
            guard let url = record.member(voter.name)?.clientURL else { continue }
            // A voter that does not respond is left out of the comparison.
            let reached = try? await members.revision(of: url, voter.probe, expecting: newest)
            if let reached, reached < newest { found.shortOfNewest.insert(voter.name) }
            if let reached, reached < revision {
                found.behind.insert(voter.name)
            } else if reached ?? voter.probe.revision ?? 0 >= revision {
                found.answers[voter.name] = try? await members.hash(at: revision, of: url)
            }
        }
        for (id, url) in seen.unmanagedURLs where seen.servingUnmanagedIDs.contains(id) {
            let answer = try? await members.hash(at: revision, of: url, isUnmanaged: true)
            found.answers[id.description] = answer
        }
        found.at = clocks.monotonicNow()
        return .found(.compared(found))
    }

    func compact() async throws(MemberError) -> Outcome {
        let now = try await confirmed(by: seen.healthyVoters(record))
        guard let revision = seen.serving.compactMap(\.probe.revision).max() else {
            throw MemberError(.notYet, "no member has reported its revision")
        }
        do throws(MemberError) {
            try await members.compact(to: revision, through: now.url)
        } catch  where error.kind == .alreadyDone {
            // A client has compacted the history already.
        }
        return .found(.compacted)
    }

    func compactHistory(to revision: Int64) async throws(MemberError) -> Outcome {
        let now = try await confirmed(by: seen.healthyVoters(record))
        try await members.compact(to: revision, through: now.url)
        return .done
    }

    func defragment(_ name: String) async throws(MemberError) -> Outcome {
        guard let member = record.member(name) else { return .unchanged }
        _ = try await confirmed(by: seen.healthyVoters(record))
        try await members.defragment(member.clientURL)
        return .found(.defragmented(name))
    }

    func disarm(_ alarms: [Alarm]) async throws(MemberError) -> Outcome {
        let now = try await confirmed(by: seen.healthyVoters(record))
        for alarm in alarms { try await members.disarm(alarm, through: now.url) }
        return .found(.disarmed)
    }
}
