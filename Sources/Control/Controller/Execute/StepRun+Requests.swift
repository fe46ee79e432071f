import ClusterModel

extension StepRun {
    /// A member list that a quorum confirmed, and the URL of the member that returned it.
    struct Confirmed {
        let list: MemberList
        let url: String
    }

    func request(_ step: Step) async throws(OperatorError) -> Outcome {
        do throws(MemberError) {
            switch step {
            case .addLearner(let name): return try await addLearner(name)
            case .promote(let name): return try await promote(name)
            case .remove(let id): return try await remove(id)
            case .moveLeader(let name): return try await moveLeader(to: name)
            case .compareHashes: return try await compareHashes()
            case .compact: return try await compact()
            case .compactHistory(let revision): return try await compactHistory(to: revision)
            case .defragment(let name): return try await defragment(name)
            case .disarm(let alarms): return try await disarm(alarms)
            case .enableDowngrade(let version): return try await changeDowngrade(to: version)
            case .cancelDowngrade: return try await changeDowngrade(to: nil)
            default: fatalError("\(step) is not a request")
            }
        } catch {
            return try Self.outcome(of: error)
        }
    }

    /// What a failed request means for its step.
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

    /// Makes a quorum persist that a member's promotion or removal is committed, before the
    /// operator relies on it. A voter that restarts without knowing this needs the old
    /// configuration to commit it again, which may have no quorum any more.
    ///
    /// - Parameter votes: Whether the member must be a voter.
    /// - Returns: Nil on success; otherwise the outcome of the calling step.
    func commitBarrier(for name: String, votes: Bool) async throws(OperatorError) -> Outcome? {
        // A member that is recorded as a learner may have been promoted since.
        guard let member = record.member(name), let id = member.id else { return nil }
        let voters =
            votes
            ? seen.healthyVoters(record, confirmingVoteOf: member)
            : seen.healthyVoters(record).filter { $0.id != id }
        do throws(MemberError) {
            // Swift 6.2 does not infer this isolation for a local function.
            nonisolated(nonsending) func check() async throws(MemberError) -> String {
                let now = try await confirmed(by: voters)
                guard now.list.entry(id).map({ !$0.isLearner }) ?? false == votes else {
                    throw MemberError(.refused, "the membership of \(name) changed during the step")
                }
                return now.url
            }
            try await members.settle(through: try await check())
            // Earlier proposals with an unknown outcome are decided now, so check again.
            _ = try await check()
            return nil
        } catch {
            return try Self.outcome(of: error)
        }
    }

    /// Reads the member list from the first of these voters that responds for this cluster.
    func confirmed(by voters: [ClusterRecord.Member]) async throws(MemberError) -> Confirmed {
        var last = MemberError(.notYet, "no healthy member to send the request to")
        for member in voters {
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
                // A read changes nothing, so it can be retried.
                last = MemberError(error.kind == .unclear ? .notYet : error.kind, error.description)
            }
        }
        throw last
    }
}
