import Planning

/// Steps that change the running cluster. Each first has a quorum confirm whose cluster it is and
/// who is in it, and is refused when that is not as it was when the step was decided.
extension Executor {
    /// The list, and the URL of the member that it came from.
    struct Confirmed {
        let list: MemberList
        let url: String
    }

    /// Has the members do something for a step.
    func asking(
        _ ask: () async throws(MemberError) -> Outcome
    ) async throws(OperatorError) -> Outcome {
        do throws(MemberError) {
            return try await ask()
        } catch {
            return try Executor.outcome(of: error)
        }
    }

    /// What it means for a step that the members did not do as they were asked.
    private static func outcome(of error: MemberError) throws(OperatorError) -> Outcome {
        switch error.kind {
        case .notYet: return .notYet(error.description)
        case .alreadyDone: return .done
        case .unclear:
            throw OperatorError(
                .member,
                "the outcome of the request is unknown: \(error)",
                remedy: "the operator re-reads the member list before its next step"
            )
        case .notFound, .refused: throw OperatorError(.member, error.description)
        }
    }

    /// Has a quorum write down that a member votes, or does so no longer, before anybody counts on
    /// it. Who starts again and does not know that this is decided asks those who voted before to
    /// decide it once more: the last of two would never serve again when the other is gone, nor the
    /// second of two that has given a third its vote. Nil when it is done, or needs not be.
    func settle(
        _ name: String,
        votes: Bool,
        _ record: ClusterRecord,
        _ seen: Observation
    ) async throws(OperatorError) -> Outcome? {
        // One that is known as a learner may have got its vote since.
        guard let member = record.member(name), let id = member.id else { return nil }
        let witnesses =
            votes
            ? seen.witnesses(record, toVoteOf: member)
            : seen.witnesses(record).filter { $0.id != id }
        do throws(MemberError) {
            func check() async throws(MemberError) -> String {
                let now = try await confirmed(record, by: witnesses)
                guard now.list.entry(id).map({ !$0.isLearner }) ?? false == votes else {
                    throw MemberError(.refused, "the membership of \(name) changed during the step")
                }
                return now.url
            }
            try await members.settle(through: try await check())
            // What was proposed before, and nobody knew the end of, is decided now.
            _ = try await check()
            return nil
        } catch {
            return try Executor.outcome(of: error)
        }
    }

    /// Asks one witness after the other, until one answers.
    func confirmed(
        _ record: ClusterRecord,
        by witnesses: [ClusterRecord.Member]
    ) async throws(MemberError) -> Confirmed {
        var last = MemberError(.notYet, "no healthy member to send the request to")
        for member in witnesses {
            let url = member.clientURL
            do throws(MemberError) {
                let list = try await members.list(from: url)
                guard list.clusterID == record.clusterID else {
                    throw MemberError(
                        .refused,
                        "\(url) reports cluster ID \(list.clusterID), expected \(record.clusterID)"
                    )
                }
                return Confirmed(list: list, url: url)
            } catch {
                // Nothing was changed by asking.
                last = MemberError(error.kind == .unclear ? .notYet : error.kind, error.description)
            }
        }
        throw last
    }

    func moveLeader(
        to name: String,
        _ record: ClusterRecord,
        _ seen: Observation
    ) async throws(MemberError) -> Outcome {
        guard let old = record.members.first(where: { $0.id != nil && $0.id == seen.leaderID }),
            let heir = record.member(name), let id = heir.id
        else { throw MemberError(.notYet, "no known leader") }
        let list = try await confirmed(record, by: seen.witnesses(record)).list
        guard let entry = list.entry(id), !entry.isLearner else {
            throw MemberError(.refused, "cannot transfer leadership: \(name) is not a voter")
        }
        try await members.moveLeader(to: id, from: old.clientURL)
        return .changed(from: "leader \(old.name)", to: "leader \(name)")
    }

    func remove(
        _ id: String,
        _ record: inout ClusterRecord,
        _ seen: Observation
    ) async throws(MemberError) -> Outcome {
        let now = try await confirmed(
            record,
            by: seen.witnesses(record).filter { $0.id != id }
        )
        guard let entry = now.list.entry(id) else {
            try noteRemoval(of: id, &record)
            return .unchanged
        }
        let electorate = Electorate(of: now.list, seen)
        guard electorate.canLose(id) else {
            throw MemberError(
                .refused,
                "cannot remove member \(id): the remaining voters would have no quorum"
            )
        }
        do throws(MemberError) {
            try await members.remove(id, through: now.url)
        } catch  where error.kind == .notFound {
            try noteRemoval(of: id, &record)
            return .unchanged
        }
        try noteRemoval(of: id, &record)
        // It ends as soon as it hears of it. The last of two, if it loses power before it knows for
        // sure, would wait for it for ever. Where this fails `trash` does it.
        try? await members.settle(through: now.url)
        return .changed(from: now.list.summary, to: "\(entry.id) removed")
    }

    /// From now on its vote does not count when it is asked whether a majority is left.
    private func noteRemoval(
        of id: String,
        _ record: inout ClusterRecord
    ) throws(MemberError) {
        guard let name = record.members.first(where: { $0.id == id && $0.departure != nil })?.name
        else { return }
        do throws(OperatorError) {
            let when = clocks.wallNow()
            try changeMembers(&record) { record in
                record.update(name) {
                    if $0.departure?.unlistedAt == nil { $0.departure?.unlistedAt = when }
                }
            }
        } catch {
            throw MemberError(
                .refused,
                "removed \(name) but cannot update the cluster record: \(error.description)"
            )
        }
    }

    func addLearner(
        _ name: String,
        _ record: inout ClusterRecord,
        _ seen: Observation
    ) async throws(MemberError) -> Outcome {
        guard let member = record.member(name), member.id == nil else { return .unchanged }
        let url = member.peerURL
        let now = try await confirmed(record, by: seen.witnesses(record))
        guard now.list.entry(listeningOn: url) == nil else {
            throw MemberError(
                .notYet,
                "another member is already registered with the peer URL of \(name)"
            )
        }
        let id = try await members.addLearner(peerURL: url, through: now.url)
        do throws(OperatorError) {
            try changeMembers(&record) { $0.update(name) { $0.id = id } }
        } catch {
            // The list has it; the next pass knows it by its address.
            throw MemberError(
                .refused,
                "added \(name) as \(id) but cannot update the cluster record: \(error.description)"
            )
        }
        return .changed(from: now.list.summary, to: "\(id) added as a learner")
    }

    func promote(
        _ name: String,
        _ record: ClusterRecord,
        _ seen: Observation
    ) async throws(MemberError) -> Outcome {
        let now = try await confirmed(record, by: seen.witnesses(record))
        guard let entry = now.list.entry(record.member(name)?.id) else {
            throw MemberError(
                .refused,
                "cannot promote \(name): it is no longer in the member list"
            )
        }
        guard entry.isLearner else { return .unchanged }
        try await members.promote(entry.id, through: now.url)
        return .changed(from: now.list.summary, to: "\(entry.id) promoted to voter")
    }

    /// The data of all voters at the newest revision that most of them have.
    func compareHashes(
        _ record: ClusterRecord,
        _ seen: Observation
    ) async throws(MemberError) -> Outcome {
        let voters = seen.serving.filter { !$0.probe.isLearner }
        let revisions = voters.compactMap(\.probe.revision)
        guard let revision = HashComparison.revision(among: revisions), revision > 0,
            let newest = revisions.max()
        else { throw MemberError(.notYet, "no member has reported its revision") }
        var found = HashComparison(at: .zero, revision: revision, answers: [:])
        for voter in voters {
            guard let url = record.member(voter.name)?.clientURL else { continue }
            // Who gives no answer has no voice in the comparison.
            let reached = try? await members.revision(of: url, voter.probe, expecting: newest)
            if let reached, reached < newest { found.shortOfNewest.insert(voter.name) }
            if let reached, reached < revision {
                found.behind.insert(voter.name)
            } else if reached ?? voter.probe.revision ?? 0 >= revision {
                found.answers[voter.name] = try? await members.hash(at: revision, of: url)
            }
        }
        for (id, url) in seen.strangerURLs where seen.servingStrangers.contains(id) {
            found.answers[id] = try? await members.hash(at: revision, of: url, isStranger: true)
        }
        found.at = clocks.monotonicNow()
        return .found(.compared(found))
    }

    func compact(
        _ record: ClusterRecord,
        _ seen: Observation
    ) async throws(MemberError) -> Outcome {
        let now = try await confirmed(record, by: seen.witnesses(record))
        guard let revision = seen.serving.compactMap(\.probe.revision).max() else {
            throw MemberError(.notYet, "no member has reported its revision")
        }
        do throws(MemberError) {
            try await members.compact(to: revision, through: now.url)
        } catch  where error.kind == .alreadyDone {
            // Somebody else has dropped it already.
        }
        return .found(.compacted)
    }

    func defragment(
        _ name: String,
        _ record: ClusterRecord,
        _ seen: Observation
    ) async throws(MemberError) -> Outcome {
        guard let member = record.member(name) else { return .unchanged }
        _ = try await confirmed(record, by: seen.witnesses(record))
        try await members.defragment(member.clientURL)
        return .found(.defragmented(name))
    }

    func disarm(
        _ alarms: [Alarm],
        _ record: ClusterRecord,
        _ seen: Observation
    ) async throws(MemberError) -> Outcome {
        let now = try await confirmed(record, by: seen.witnesses(record))
        for alarm in alarms { try await members.disarm(alarm, through: now.url) }
        return .found(.disarmed)
    }
}

extension MemberList {
    /// For the journal: `a1b2 orders-0, c3d4 (learner)`.
    fileprivate var summary: String {
        entries.map { entry in
            [entry.id, entry.name, entry.isLearner ? "(learner)" : ""].filter { !$0.isEmpty }
                .joined(separator: " ")
        }.joined(separator: ", ")
    }
}
