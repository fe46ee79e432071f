import ClusterAPI
import ClusterModel
package import Controller
import KubernetesAPI
import KubernetesModel
import Logging
import Synchronization

/// The only code that creates, expands or deletes a Pod or PVC. It journals what it does, and
/// reports each deletion in an Event.
package final class ObjectApplier: Sendable {
    package struct Outcome: Sendable {
        package var applied: [ObjectAction] = []
        /// By `ObjectAction.owner`.
        package var failures: [String: OperatorError] = [:]
        var rejections: [String: Rejection] = [:]
        /// The actions that failed or were skipped, each with the cause, for `status.plan.objects`.
        var pending: [String] = []

        func check() throws(OperatorError) {
            if let first = failures.min(by: { $0.key < $1.key }) { throw first.value }
        }
    }

    private let api: any APIServer
    private let namespace: String
    private let events: StatusPublisher
    private let journal: (any Records)?
    private let clocks: Clocks
    private let logger: Logger
    private let backoff = Mutex(DeletionBackoff())
    /// The UIDs of the last deleted Pods, whose deletion a lagging cache may cause to be planned
    /// again.
    private let deletedPods = Mutex<[String]>([])

    /// - Parameter journal: Nil once the cluster is deleted, and its journal with it.
    init(
        api: any APIServer,
        namespace: String,
        events: StatusPublisher,
        journal: (any Records)?,
        clocks: Clocks,
        logger: Logger
    ) {
        self.api = api
        self.namespace = namespace
        self.events = events
        self.journal = journal
        self.clocks = clocks
        self.logger = logger
    }

    package convenience init(context: ClusterContext, records: ConfigMapRecords) {
        self.init(
            api: context.api,
            namespace: context.name.namespace,
            events: records.publisher,
            journal: records,
            clocks: context.clocks,
            logger: context.logger
        )
    }

    func pursue(_ goal: ObjectGoal, in state: ObjectState) async -> Outcome {
        backoff.withLock { $0.note(generation: state.record.accepted.metadata.generation) }
        return await apply(planObjects(state, for: goal), for: goal)
    }

    package func apply(_ actions: [ObjectAction], for goal: ObjectGoal) async -> Outcome {
        var outcome = Outcome()
        for action in actions where outcome.failures[action.owner] == nil {
            do throws(OperatorError) {
                if !goal.isAdmittedStep { try admit(action) }
                do throws(APIError) {
                    try await execute(action.change)
                } catch {
                    outcome.rejections[action.owner] = Rejection(error, of: action.change)
                    outcome.failures[action.owner] = Self.failure(error, of: action.change)
                    continue
                }
                outcome.applied.append(action)
                await report(action)
            } catch {
                outcome.failures[action.owner] = error
            }
        }
        for action in actions {
            guard let error = outcome.failures[action.owner], let text = action.entry?.text,
                !outcome.applied.contains(action)
            else { continue }
            outcome.pending.append("\(text) (\(action.reason)): \(error)")
        }
        return outcome
    }

    /// Guards the deletions that `DisruptionBudget` has not seen.
    private func admit(_ action: ObjectAction) throws(OperatorError) {
        switch action.change {
        case .deletePod(let pod), .forceDeletePod(let pod):
            if pod.isServingVoter {
                let what = "cannot delete Pod \(pod.name) (\(action.reason)): it is a serving voter"
                throw OperatorError(.refused, what)
            }
            let now = clocks.monotonicNow()
            let earlier = backoff.withLock { $0.delays(pod, because: action.reason, at: now) }
            guard let earlier else { return }
            let what =
                pod.hasEnded
                ? "its Pod keeps failing" + (pod.message.map { " (\($0))" } ?? "")
                : "its Pod was deleted \(earlier) times in a row (\(action.reason)); backing off"
            throw OperatorError(.state, what)
        default: return
        }
    }

    private func execute(_ change: ObjectAction.Change) async throws(APIError) {
        switch change {
        case .createPod(let pod): try await create(pod)
        case .createClaim(let claim): try await api.create(.claims, claim)
        case .deletePod(let pod): try await delete(.pods, pod.name, uid: pod.uid)
        case .forceDeletePod(let pod):
            try await delete(.pods, pod.name, uid: pod.uid, isForced: true)
        case .deleteClaim(let claim): try await delete(.claims, claim.name, uid: claim.uid)
        case .trashClaim(let claim, let time):
            var metadata: Object = ["labels": .strings([MetadataKey.trash: "true"])]
            if let time { metadata["annotations", MetadataKey.trashedAt] = "\(time)" }
            try await patch(.claims, claim.name, uid: claim.uid, metadata: metadata)
        case .expandClaim(let claim, let size):
            // The PVC may have been enlarged further since it was cached.
            var body: Object = ["metadata": ["resourceVersion": .string(claim.resourceVersion)]]
            body["spec", "resources", "requests", "storage"] = .string("\(size)")
            try await api.mergePatch(.claims, namespace: namespace, name: claim.name, body)
        case .markClaimUsed(let claim):
            let metadata: Object = ["annotations": .strings([MetadataKey.used: "true"])]
            try await patch(.claims, claim.name, uid: claim.uid, metadata: metadata)
        case .patchPod(let pod, let metadata):
            try await patch(.pods, pod.name, uid: pod.uid, metadata: metadata)
        case .patchClaim(let claim, let metadata):
            try await patch(.claims, claim.name, uid: claim.uid, metadata: metadata)
        }
    }

    /// Nil if another writer came first, which the next plan takes into account.
    private static func failure(_ error: APIError, of change: ObjectAction.Change) -> OperatorError?
    {
        switch change {
        // A trashed member's Pod must not be deleted while its PVC lacks the label.
        case .trashClaim: OperatorError(.state, error.description)
        case .expandClaim where error.status == 403 || error.status == 422:
            OperatorError(.refused, "\(error.message)")
        default: error.isConflict ? nil : OperatorError(.state, error.description)
        }
    }

    private func create(_ pod: Object) async throws(APIError) {
        do throws(APIError) {
            try await api.create(.pods, pod)
        } catch {
            guard let amended = ClusterObjects.amend(pod, after: error) else { throw error }
            try await create(amended)
        }
    }

    /// Never deletes a later object with the same name.
    private func delete(
        _ resource: APIResource,
        _ name: String,
        uid: String,
        isForced: Bool = false
    ) async throws(APIError) {
        try await api.delete(
            resource,
            namespace: namespace,
            name: name,
            uid: uid,
            isForced: isForced
        )
    }

    /// Does nothing if the object has been deleted.
    private func patch(
        _ resource: APIResource,
        _ name: String,
        uid: String,
        metadata: Object
    ) async throws(APIError) {
        var body: Object = ["metadata": metadata]
        body["metadata", "uid"] = .string(uid)
        do throws(APIError) {
            try await api.mergePatch(resource, namespace: namespace, name: name, body)
        } catch {
            guard error.isNotFound else { throw error }
        }
    }

    private func isRepetition(_ action: ObjectAction) -> Bool {
        guard case .deletePod(let pod) = action.change else { return false }
        return deletedPods.withLock { uids in
            if uids.contains(pod.uid) { return true }
            uids = uids.suffix(15) + [pod.uid]
            return false
        }
    }

    private func report(_ action: ObjectAction) async {
        guard let (kind, text, target) = action.entry, !isRepetition(action) else { return }
        switch action.change {
        case .deletePod, .forceDeletePod:
            await events.inform(.podDeleted, "\(text): \(action.reason)")
        case .deleteClaim: await events.inform(.claimDeleted, "\(text): \(action.reason)")
        default: break
        }
        var entry = JournalEntry(
            time: clocks.wallNow(),
            change: text,
            kind: kind,
            target: target,
            reason: action.reason
        )
        if case .expandClaim(let claim, let size) = action.change {
            entry.before = claim.requestedSize.map { "\($0)" }
            entry.after = "\(size)"
        }
        await appendToJournal(entry)
    }

    /// A failure is only logged, since the change has been made.
    func appendToJournal(_ entry: JournalEntry) async {
        await logger.warnOnFailure("cannot write the journal") {
            try await journal?.appendToJournal(entry)
        }
    }
}
