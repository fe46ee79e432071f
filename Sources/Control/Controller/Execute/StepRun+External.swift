import ClusterModel
import Logging

/// The maintenance of an external etcd, which other operators may maintain too.
extension StepRun {
    func run(_ step: ExternalStep) async throws(OperatorError) -> Outcome {
        guard step.isMaintenance else {
            try await change { $0.apply(step, at: clocks.wallNow()) }
            return .done
        }
        guard let planned = ExternalVoters(seen.endpoints, record),
            let leader = planned.serving.last
        else { return .unchanged }
        do throws(MemberError) {
            if case .defragment(let name) = step { return try await takeTurn(of: name, leader) }
            for alarm in seen.alarms where alarm.kind == .noSpace {
                try await send(.disarmNoSpace(of: alarm.memberID), to: leader)
            }
            return .done
        } catch {
            guard error.kind == .refused else { return .notYet(error.description) }
            throw OperatorError(.member, "cannot \(Step.external(step)): \(error)")
        }
    }

    private func takeTurn(of name: String, _ leader: ExternalVoters.Voter)
        async throws(MemberError) -> Outcome
    {
        // NOSPACE refuses leases.
        let takesLock = !seen.isExternalFull
        if takesLock { try await send(.lock, to: leader) }
        let member: ExternalVoters.Voter
        do throws(MemberError) {
            member = try await prepare(name)
        } catch {
            if takesLock { await unlock(through: leader) }
            throw error
        }
        do throws(MemberError) {
            try await send(.defragment, to: member)
        } catch {
            // The member may still be at work, so the lock stays until it expires.
            throw MemberError(.refused, error.description)
        }
        if takesLock { await unlock(through: member) }
        return .found(.defragmented(name))
    }

    /// Another operator may have acted since the plan was made, so this looks again.
    private func prepare(_ name: String) async throws(MemberError) -> ExternalVoters.Voter {
        let urls = seen.endpoints.map(\.url)
        let results = await members.look(at: urls)
        let endpoints = zip(urls, results).map { Endpoint(url: $0, probe: $1.probe, list: $1.list) }
        guard let voters = ExternalVoters(endpoints, record), voters.areHealthy,
            Set(results.flatMap(\.alarms)) == Set(seen.alarms),
            let member = seen.nextToDefragment(of: voters), member.name == name
        else { throw MemberError(.notYet, "the etcd has changed meanwhile") }
        guard member.isLeader, let successor = voters.serving.first, successor != member else {
            return member
        }
        try await send(.moveLeader(to: successor.id), to: member)
        throw MemberError(.notYet, "\(name) has passed its leadership to \(successor.name)")
    }

    private func unlock(through voter: ExternalVoters.Voter) async {
        do throws(MemberError) {
            try await send(.unlock, to: voter)
        } catch {
            executor.logger.warning(
                "cannot release the lock for defragmentation, which must expire first",
                metadata: ["error": "\(error)"]
            )
        }
    }

    private func send(_ request: MaintenanceRequest, to voter: ExternalVoters.Voter)
        async throws(MemberError)
    {
        try await members.send(request, to: voter, of: record.clusterID)
    }
}
