import AgentProtocol
import ClusterAPI
import Controller
import KubernetesAPI
import Logging
import Planning
import Synchronization

/// Runs each member of one cluster in a Pod of its own, on a PVC of its own.
///
/// A Pod runs an agent, which starts the member only when ordered to. So `maintain` keeps the Pods
/// in existence, and the planner alone decides what runs in them.
package final class PodRuntime: Runtime, Volumes {
    /// What is known about one member.
    struct Entry: Sendable {
        var evidence = MemberEvidence()
        var process = ProcessObservation(state: .unreachable)
        var volume = VolumeObservation(
            state: .unreachable(Absence("it has no Pod yet", isTransient: true))
        )
        var createError: String?
        /// The connection to the agent, and the Pod's UID and address that it was made for.
        var agent: (any AgentConnection)?
        var agentKey = ""
        var silentSince: Duration?
        var fencedSince: Duration?
        /// From the agent's last response.
        var cursor: AgentReport.Cursor?
        var slowSyncTotal = 0
        /// Not yet taken by the observer.
        var exits: [MemberExit] = []
        var slowSyncs = 0
        /// The copy of the record that its volume is known to have.
        var copy: ClusterRecord?
    }

    struct State: Sendable {
        var record: ClusterRecord?
        var members: [String: Entry] = [:]
        var hasCheckedRollback = false
        var growth: Growth?
        var podFailures: [String: PodFailures] = [:]
        var purgeAttempts: [String: Duration] = [:]
        var secret: AgentSecret?
        /// The Secret, Services and PDB as last ensured, by kind and name.
        var ensured: [String: (object: Object, at: Duration)] = [:]
        /// Why one of those could not be ensured.
        var sharedError: OperatorError?
        var sequence: UInt64 = 0
        var evictionHold = EvictionHold()
    }

    let context: ClusterContext
    let records: ConfigMapRecords
    let memory = Mutex(State())
    let work = Mutex(WorkState())
    let identity = Mutex(OperatorIdentity())
    let secrets: SecretCache

    package init(context: ClusterContext, records: ConfigMapRecords) {
        self.context = context
        self.records = records
        secrets = SecretCache(context)
    }

    var namespace: String { context.name.namespace }

    func entry(of member: String) -> Entry {
        memory.withLock { $0.members[member] } ?? Entry()
    }

    func currentRecord() throws(OperatorError) -> ClusterRecord {
        guard let record = memory.withLock({ $0.record }) else {
            throw OperatorError(.state, "the cluster has no record yet", at: location)
        }
        return record
    }

    func objects(_ record: ClusterRecord) -> ClusterObjects {
        ClusterObjects(record, owner: context.owner)
    }

    func template(of member: ClusterRecord.Member, in record: ClusterRecord) -> PodTemplate {
        PodTemplate(of: member, in: record, defaultImage: context.memberImage)
    }

    func warn(_ message: String, _ error: OperatorError) {
        context.logger.warning("\(message)", metadata: ["error": "\(error)"])
    }

    func unsupported(_ what: String) -> OperatorError {
        OperatorError(.refused, "\(what) is not supported on Kubernetes yet")
    }

    // MARK: - Agents

    /// Sends an order to an agent that responded when it was last observed.
    @discardableResult
    func send(_ order: Order, to member: String) async throws(OperatorError) -> OrderResult {
        if let why = records.rollback { throw records.rollbackError(why) }
        let uid = try currentRecord().uid
        let known = entry(of: member)
        guard known.evidence.report != nil, let agent = known.agent else {
            throw OperatorError(.control, "cannot reach \(member): \(known.absence.message)")
        }
        let sequence = memory.withLock { state -> UInt64 in
            state.sequence += 1
            return state.sequence
        }
        var serial = Order.Serial(epoch: records.epoch, sequence: sequence)
        serial.revision = records.revisions?.latest
        return try await agent.send(order, uid: uid, serial: serial)
    }

    func isReachable(_ member: String) -> Bool { entry(of: member).evidence.report != nil }

    // MARK: - API server

    func findPod(of member: String, _ record: ClusterRecord) async throws(OperatorError) -> Object?
    {
        try await find(.pods, member, in: context.pods(), record)
    }

    func findClaim(
        of member: String,
        _ record: ClusterRecord
    ) async throws(OperatorError) -> Object? {
        // A lost PVC is evidence of data loss, which must not rest on the cache.
        let cache = context.claims().filter { !$0.isClaimLost }
        return try await find(.claims, objects(record).claimName(of: member), in: cache, record)
    }

    /// Nil only if the API server has no such object: a cache lags, and omits objects without our
    /// labels. Throws if the object is not this cluster's.
    func find(
        _ resource: APIResource,
        _ name: String,
        in cache: [Object] = [],
        _ record: ClusterRecord
    ) async throws(OperatorError) -> Object? {
        let cached = cache.first { $0.name == name && $0.labels[MetadataKey.uid] == record.uid }
        if let cached { return cached }
        guard let found = try await read(resource, name, namespace: namespace) else { return nil }
        if found.labels[MetadataKey.uid] == record.uid { return found }
        throw OperatorError(foreign: resource, name, uid: record.uid)
    }

    func read(
        _ resource: APIResource,
        _ name: String,
        namespace: String?
    ) async throws(OperatorError) -> Object? {
        do throws(APIError) {
            return try await context.api.get(resource, namespace: namespace, name: name)
        } catch {
            throw OperatorError(.state, error.description)
        }
    }

    /// An object that exists already is no error: the next `find` checks that it is ours.
    func create(_ resource: APIResource, _ object: Object) async throws(OperatorError) {
        do throws(APIError) {
            try await context.api.create(resource, object)
        } catch {
            guard error.isConflict else { throw OperatorError(.state, error.description) }
        }
    }

    /// Merges metadata into this very object, unless it has been deleted.
    func patch(
        _ resource: APIResource,
        _ object: Object,
        metadata: Object
    ) async throws(OperatorError) {
        var body: Object = ["metadata": metadata]
        body["metadata", "uid"] = .string(object.uid)
        do throws(APIError) {
            try await context.api.mergePatch(
                resource,
                namespace: namespace,
                name: object.name,
                body
            )
        } catch {
            guard error.isNotFound else { throw OperatorError(.state, error.description) }
        }
    }

    /// Deletes this very object gracefully, and never a later one with its name.
    func delete(_ resource: APIResource, _ object: Object, why: String) async throws(OperatorError)
    {
        if object.isTerminating { return }
        context.logger.info("deleting \(resource.kind) \(object.name): \(why)")
        do throws(APIError) {
            let (name, uid) = (object.name, object.uid)
            try await context.api.delete(resource, namespace: namespace, name: name, uid: uid)
        } catch {
            guard error.isConflict else { throw OperatorError(.state, error.description) }
        }
    }
}

extension PodRuntime.Entry {
    /// Why the agent cannot be reached.
    var absence: Absence {
        if case .unreachable(let absence) = volume.state { return absence }
        return Absence("its volume is lost", isTransient: false)
    }
}

extension ClusterRecord {
    /// A recovery needs its agents until it has been canceled.
    var wantsNoPods: Bool { recovery == nil && (desired != .up || accepted.spec.replicas == 0) }

    /// These may be voters before the record says so.
    var promotableLearners: [Member] {
        members.filter { !$0.isVoter && $0.hasLog && $0.departure == nil }
    }

    /// The record of the cluster that a recovery is building; its only member is the seed.
    var clusterBeingBuilt: ClusterRecord? {
        guard let recovery, recovery.phase == .building, let source = recovery.source else {
            return nil
        }
        return successor(from: source)
    }

    /// The members, and those that a recovery builds or retires.
    var podNames: Set<String> {
        var names = Set(members.map(\.name))
        names.formUnion(recovery?.retiring ?? [])
        if let seed = clusterBeingBuilt?.members.first { names.insert(seed.name) }
        return names
    }
}
