import ClusterAPI
package import Controller
import KubernetesAPI
import Planning
import Synchronization

/// Whether the PDB forbids all evictions, because the operator is disrupting a voter.
struct EvictionHold: Sendable {
    /// Covers a stop's grace period and the readiness probe's delay. After that the voter either
    /// serves or its Pod is not ready, and the usual budget is right again.
    static let duration = Duration.seconds(20)

    /// On the monotonic clock.
    var until: Duration?
    /// The PDB was checked for a previous operator's hold.
    var hasReadBudget = false
}

/// Keeps an eviction and a step of the operator from each taking one voter.
extension PodRuntime {
    /// On the PDB while it requires all voters.
    private static let holdKey = "etcd-operator.dev/evictions-held"

    package func admitDisruption(
        of member: String,
        relyingOn others: [String]
    ) async throws(OperatorError) -> String? {
        let record = try currentRecord()
        // Waiting for an eviction that is already known needs no write.
        var leaving = others.first { entry(of: $0).evidence.pod?.isTerminating == true }
        if leaving == nil {
            // From this write on, the API server admits no eviction. An earlier one is in
            // `disruptedPods` until its Pod is terminating, so the Pods must be read afterwards.
            let evicted = try await raiseBudget(record)["status", "disruptedPods"].fields
            for name in others where leaving == nil {
                let pod = try await find(.pods, name, record)
                if evicted[name] != nil || pod?.isTerminating != false { leaving = name }
            }
        }
        if let leaving {
            return "\(leaving), whose Pod is being deleted, to return before \(member) is disrupted"
        }
        let until = context.clocks.monotonicNow() + EvictionHold.duration
        memory.withLock { $0.evictionHold.until = until }
        return nil
    }

    /// The PDB as it should be now; nil to leave it alone.
    func budgetToEnsure(_ record: ClusterRecord) async -> Object? {
        await resumeHold(record)
        let now = context.clocks.monotonicNow()
        let state = memory.withLock { $0 }
        if let until = state.evictionHold.until, now < until { return raisedBudget(record) }
        // A paused cluster must not block drains for good.
        let isPaused = record.accepted.spec.paused
        if !isPaused, !record.promotableLearners.isEmpty { return raisedBudget(record) }
        let last = state.ensured[budgetKey(record)]?.object
        let isRaised = last?.annotations[Self.holdKey] != nil
        if isPaused, !isRaised { return nil }
        return objects(record).disruptionBudget
    }

    /// The previous operator may have stopped a voter a moment ago.
    private func resumeHold(_ record: ClusterRecord) async {
        if memory.withLock({ $0.evictionHold.hasReadBudget }) { return }
        let stored: Object?
        do throws(OperatorError) {
            stored = try await find(.disruptionBudgets, record.name, record)
        } catch {
            // Ensuring the PDB fails in the same way, and reports it.
            return
        }
        let now = context.clocks.monotonicNow()
        let isRaised = stored?.annotations[Self.holdKey] != nil
        memory.withLock { state in
            state.evictionHold.hasReadBudget = true
            if isRaised { state.evictionHold.until = now + EvictionHold.duration }
        }
    }

    /// Returns the stored PDB.
    private func raiseBudget(_ record: ClusterRecord) async throws(OperatorError) -> Object {
        // A forced apply would take over any PDB with this name.
        _ = try await find(.disruptionBudgets, record.name, record)
        let (budget, key) = (raisedBudget(record), budgetKey(record))
        let now = context.clocks.monotonicNow()
        // Noted first, so that `maintain` lowers it even if the response is lost.
        memory.withLock { $0.ensured[key] = (object: budget, at: now) }
        do throws(APIError) {
            return try await context.api.apply(.disruptionBudgets, budget)
        } catch {
            throw OperatorError(.state, "cannot hold back evictions: \(error.description)")
        }
    }

    private func raisedBudget(_ record: ClusterRecord) -> Object {
        var budget = objects(record).disruptionBudget
        // A removed voter's Pod is still selected and ready for a moment, so it counts too.
        let selected: Int = record.members.count { $0.isVoter }
        // After a promotion, the new voter may allow one eviction, unless it is the second voter.
        let quorum: Int = VoterSet.quorum(of: selected + record.promotableLearners.count)
        budget["spec", "minAvailable"] = .integer(Int64(max(selected, quorum)))
        budget["metadata", "annotations", Self.holdKey] = "true"
        return budget
    }

    /// Its key in `State.ensured`.
    private func budgetKey(_ record: ClusterRecord) -> String {
        "\(APIResource.disruptionBudgets.kind)/\(record.name)"
    }
}
