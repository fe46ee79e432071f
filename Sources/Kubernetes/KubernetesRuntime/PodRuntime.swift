import AgentProtocol
import ClusterAPI
package import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import Synchronization

/// Runs each member of one cluster in a Pod of its own, on a PVC of its own.
///
/// It implements the controller's ports with the parts below, each of which owns its state.
package final class PodRuntime: Runtime {
    let context: ClusterContext
    let records: ConfigMapRecords
    let reader: ObjectReader
    let applier: ObjectApplier
    let shared: SharedObjects
    let agents: MemberAgents
    let work: WorkPod
    let evictions: EvictionHold
    let rollbacks: RollbackGuard
    let growth: ClaimGrowth
    let trash: ClaimTrash
    let secrets: SecretCache
    let routes: ClientRoutes
    private let zones: ZoneSpreadCheck
    /// The IP addresses of an adopted StatefulSet's Pods, by host name.
    let originalAddresses = Mutex<[String: String]>([:])
    let identity = Mutex(OperatorIdentity())
    /// This operator's attempts to make safety backups, by restore.
    let saves = Mutex<[String: UnsavedData]>([:])
    let copyTurns = Mutex<[SnapshotHolder: RequestLimit]>([:])
    /// Why objects that the spec asks for are not in place, and since when on the monotonic clock.
    private let unapplied = Mutex<(errors: [OperatorError], since: Duration)?>(nil)
    let successors = Mutex(SuccessorCheck())
    /// The record that the worker last passed in.
    let record = Mutex<ClusterRecord?>(nil)

    package init(context: ClusterContext, records: ConfigMapRecords) {
        self.context = context
        self.records = records
        reader = ObjectReader(context: context)
        applier = ObjectApplier(context: context, records: records)
        shared = SharedObjects(context)
        agents = MemberAgents(context, records: records, shared: shared)
        work = WorkPod(context, records: records, shared: shared)
        evictions = EvictionHold(context, shared: shared)
        rollbacks = RollbackGuard(context, records: records, shared: shared, agents: agents)
        growth = ClaimGrowth(context, applier: applier, status: records.publisher)
        trash = ClaimTrash(context, applier: applier)
        secrets = SecretCache(context)
        routes = ClientRoutes(context, applier: applier)
        zones = ZoneSpreadCheck(context)
    }

    var namespace: String { context.name.namespace }
    var location: String { "namespace \(namespace)" }

    func currentRecord() throws(OperatorError) -> ClusterRecord {
        guard let record = record.withLock({ $0 }) else {
            throw OperatorError(.state, "the cluster has no record yet", at: location)
        }
        return record
    }

    @discardableResult
    func send(_ order: MemberCommand, to member: String) async throws(OperatorError)
        -> AgentCommandResult
    {
        try await agents.send(order, to: member, uid: currentRecord().uid)
    }

    // MARK: - Upkeep

    package func maintain(_ record: ClusterRecord) async {
        guard await rollbacks.isCurrent(record) else { return }
        self.record.withLock { $0 = record }
        agents.forget(allBut: record.podNames)
        await routes.ensure(record)
        await shared.ensure(record, budget: evictions.budgetToEnsure(record))
        await maintainPasswords(record)
        await maintainExternalCertificates(record)
        if record.accepted.spec.paused {
            noteUnapplied([])
            return records.publisher.setPendingActions([])
        }
        var errors = [shared.failure, routes.failure].compactMap(\.self)
        do throws(OperatorError) {
            try await secrets.updateMetadata(of: record)
            try await records.updateJournalMetadata()
        } catch {
            context.warn("cannot update labels and annotations", error)
            errors.append(error)
        }
        // An adoption reports its own obstacles, and the old release still has its objects.
        noteUnapplied(record.adoption?.isActive == true ? [] : errors)
        var outcome = await maintainObjects(of: record)
        if outcome.applied.contains(where: { $0.createsClaim(for: record.workPodName) }) {
            outcome = await maintainObjects(of: record)
        }
        await checkSuccessors(in: record)
        let expansions = await growVolumes(of: record)
        records.publisher.setPendingActions(outcome.pending + expansions)
        let placement = zones.survey(record)
        records.publisher.setZones(placement.zones)
        // Below the floor, the advised restart would not begin.
        let isHeld = record.members.contains { agents[$0.name].evidence.hasOldAgent }
        let warnings = [
            placement.warning, routes.warning, work.state.identityWarning(of: record),
            work.state.deletedStoreWarning(of: record),
            isHeld ? nil : record.warning(ofImagesOtherThan: context.memberImage),
        ]
        records.publisher.setWarnings(growth.warnings + warnings.compactMap(\.self))
        // An agent that was unreachable may have missed changes to the record.
        for error in await volumes.storage.updateCopies(of: record) {
            context.warn("cannot update a member's copy of the cluster record", error)
        }
    }

    private func noteUnapplied(_ errors: [OperatorError]) {
        let now = context.clocks.monotonicNow()
        unapplied.withLock { $0 = errors.isEmpty ? nil : (errors, $0?.since ?? now) }
    }

    /// A name conflict needs a user's action and is reported at once; any other error after 30 s.
    package var upkeepNotes: [Note] {
        let isExternal = record.withLock { $0?.isExternal == true }
        let notes = (isExternal ? identity.withLock { $0.externalNotes } : []) + growth.notes
        guard let (errors, since) = unapplied.withLock({ $0 }) else { return notes }
        let hasLasted = context.clocks.monotonicNow() - since >= .seconds(30)
        return notes
            + errors.filter { hasLasted || $0.code == .foreign }.map {
                Note($0.code == .foreign ? .unmet : .degraded, .objectNotApplied, $0.description)
            }
    }

    /// Describes a failure. If a quota refused a PVC, adds how many PVCs the trash holds.
    private func described(
        _ failure: OperatorError?,
        _ rejection: Rejection?,
        in record: ClusterRecord
    ) -> String? {
        guard let text = failure?.description, rejection == .claimQuota else {
            return failure?.description
        }
        let trashed = reader.cachedClaims(of: record).count { $0.isTrashed && !$0.isTerminating }
        guard trashed > 0 else { return text }
        let selector = "\(MetadataKey.cluster)=\(record.name),\(MetadataKey.trash)=true"
        let what = "\(text); the trash holds \(counted(trashed, "PVC"))"
        return Remedy.deleteTrashedClaims(selector: selector)
            .appended(to: what, for: record.cluster, onKubernetes: true)
    }

    /// Reads, plans and applies once. A failure becomes the reason why its Pod is unreachable.
    private func maintainObjects(of record: ClusterRecord) async -> ObjectApplier.Outcome {
        var state = objectState(of: record)
        // A running cluster heals without its Services or PDB, but a new one does not start.
        let blocker = shared.secret != nil && record.activity.hasStarted ? nil : shared.failure
        state.mayCreate = blocker == nil
        state.claims = reader.cachedClaims(of: record)
        let wanted = record.podNames.sorted()
        var failures: [String: OperatorError] = [:]
        for name in wanted + leftoverNames(of: record).subtracting(wanted).sorted() {
            do throws(OperatorError) {
                state.members[name] = try await readObjects(of: name, in: record)
            } catch {
                failures[name] = error
            }
        }
        let workFailure: OperatorError?
        (state.work, workFailure) = await work.readObjects(of: record)

        let outcome = await applier.pursue(.upkeep, in: state)

        failures.merge(outcome.failures) { first, _ in first }
        let failure = failures.removeValue(forKey: record.workPodName) ?? blocker ?? workFailure
        await work.noteUpkeep(outcome, failure: failure, of: record)
        for (name, error) in failures
        where described(error, outcome.rejections[name], in: record) != agents[name].upkeepFailure {
            context.warn("cannot maintain the Pod or PVC of \(name)", error)
        }
        for name in wanted {
            let failure = failures[name] ?? blocker
            let rejection = failure?.code == .foreign ? .nameTaken : outcome.rejections[name]
            let message = described(failure, rejection, in: record)
            agents.update(name) { ($0.upkeepFailure, $0.rejection) = (message, rejection) }
        }
        return outcome
    }

    /// The members that have a Pod or an unbound PVC, whether or not the record names them.
    private func leftoverNames(of record: ClusterRecord) -> Set<String> {
        let pods = reader.cachedPods(of: record).filter { $0.isMemberPod && !$0.isTerminating }
        var names = Set(pods.map(\.name))
        for claim in reader.cachedClaims(of: record) where !claim.isTerminating {
            guard let name = claim.member else { continue }
            let isUnused = record.unusedSeeds?.contains(name) == true && !claim.isTrashed
            if claim.isUnbound || isUnused { names.insert(name) }
        }
        return names
    }

    func objectState(of record: ClusterRecord) -> ObjectState {
        var state = ObjectState(record, at: context.clocks.wallNow())
        state.defaults = context.podDefaults
        if record.accepted.spec.zoneSpread == .required {
            state.hasBarredZone = context.zones(record.podForNewMembers).hasBarred
        }
        state.revision = records.revisions?.latest
        state.volumeNeed = volumeNeed(of: record)
        return state
    }

    func readObjects(
        of name: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> ObjectState.Member {
        var found = ObjectState.Member()
        found.pod = try await reader.pod(name, of: record)
        found.claim = try await reader.claim(of: name, record)
        if let claim = found.claim, claim.isUnbound, found.pod == nil {
            // The PVC may be deleted for having no data, so do not rely on the cache.
            found.claim = try await reader.find(.claims, claim.name, record).map { ClaimView($0) }
        }
        let evidence = agents[name].evidence
        if evidence.pod?.uid == found.pod?.uid {
            found.isIdle = evidence.isIdle
            found.isUnusable = evidence.isAgentUnusable
            found.isNodeAway = evidence.obstacle?.isNodeAway == true
            let volume = evidence.report?.volume
            found.isBlankNFS = volume?.isOnNFS == true && volume?.state.isBlank == true
        }
        return found
    }
}

extension ObjectAction {
    func createsClaim(for pod: String) -> Bool {
        if case .createClaim = change { owner == pod } else { false }
    }
}
