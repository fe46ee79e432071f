import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import Synchronization

/// Keeps the objects that a cluster's members share: the agents' Secret, the Services, the PDB and
/// the NetworkPolicy.
final class SharedObjects: Sendable {
    private struct State {
        var secret: AgentSecret?
        /// By kind and name.
        var ensured: [String: (object: Object, at: Duration)] = [:]
        /// By kind and name: the last applied object, and the resource version that it got.
        var applied: [String: (object: Object, version: String)] = [:]
        var failure: OperatorError?
        var serviceAbsence: String?
        var externalNames: [String] = []
        var awaitsLoadBalancer = false
        /// The kinds of which the cluster is known to have no object.
        var absent: Set<APIResource> = []
    }

    /// How soon a deleted or edited object is repaired. A deleted Service is recreated at once, but
    /// to undo edits at once could start a tight loop with another controller.
    private static let repairInterval = Duration.seconds(60)

    private let context: ClusterContext
    private let reader: ObjectReader
    private let state = Mutex(State())

    init(_ context: ClusterContext) {
        self.context = context
        reader = ObjectReader(context: context)
    }

    /// Nil until it has been read.
    var secret: AgentSecret? { state.withLock { $0.secret } }

    /// See `ClusterObjects.externalNames`.
    var externalNames: [String] { state.withLock { $0.externalNames } }

    /// Why one of the objects could not be created or updated.
    var failure: OperatorError? { state.withLock { $0.failure } }

    /// See `Observation.serviceAbsence`.
    var serviceAbsence: String? { state.withLock { $0.serviceAbsence } }

    /// Logs a failure once.
    func noteFailure(_ error: OperatorError?, doing what: String) {
        if let error, error != failure { context.warn("cannot \(what)", error) }
        state.withLock { $0.failure = error }
    }

    /// - Parameter budget: Nil to leave the PDB alone.
    func ensure(_ record: ClusterRecord, budget: Object?) async {
        let objects = ClusterObjects(record, owner: context.owner)
        var wanted: [(APIResource, Object)] = [(.secrets, objects.secret(data: [:]))]
        // Until an adoption is complete, the Service's name may be the original release's, and
        // the policy would block the original members.
        let isOwn = record.adoption.map { $0.stage == .complete } ?? true
        // The operator dials the work Pod by its address, so that Pod needs no Service.
        if !record.accepted.spec.paused, !record.isExternal {
            wanted.append((.services, objects.peerService))
            if isOwn { wanted.append((.services, objects.clientService)) }
            if isOwn, record.accepted.spec.networkPolicy.isEnabled {
                let policy = objects.networkPolicy(operatorNamespace: context.operatorNamespace)
                wanted.append((.networkPolicies, policy))
            }
        }
        if let budget { wanted.append((.disruptionBudgets, budget)) }
        state.withLock { [wanted] in $0.absent.subtract(wanted.map(\.0)) }
        let now = context.clocks.monotonicNow()
        var first: OperatorError?
        // Why the client Service, which may be missing, has not been applied.
        var obstacle: String?
        if record.accepted.spec.paused, isOwn, !record.isExternal, cacheLacksService(record.name) {
            obstacle = "spec.paused is true"
        }
        for (resource, object) in wanted {
            let last = state.withLock { $0.ensured[Self.key(resource, object.name)] }
            let isAwaited = resource == .services && state.withLock { $0.awaitsLoadBalancer }
            let interval = isAwaited ? .seconds(10) : Self.repairInterval
            let mayBeGone = resource == .services && cacheLacksService(object.name)
            if let last, !mayBeGone, last.object == object, now - last.at < interval { continue }
            do throws(OperatorError) {
                if resource == .secrets {
                    try await ensureSecret(record)
                } else {
                    try await apply(resource, object, record)
                }
                noteEnsured(resource, object)
            } catch {
                first = first ?? error
                if resource == .services, object.name == record.name { obstacle = "\(error)" }
            }
        }
        do throws(OperatorError) {
            try await checkClientService(record.name, obstacle: obstacle)
            let spec = record.accepted.spec
            if !spec.hasDisruptionBudget {
                try await remove(.disruptionBudgets, record.budgetName, of: record)
            }
            if !spec.networkPolicy.isEnabled {
                try await remove(.networkPolicies, record.name, of: record)
            }
        } catch {
            first = first ?? error
        }
        noteFailure(first, doing: "maintain the objects that the members share")
    }

    private func cacheLacksService(_ name: String) -> Bool {
        guard let cached = context.services() else { return false }
        return !cached.contains { $0.name == name }
    }

    /// Only the API server proves absence: the cache lags, and a Service whose update was refused
    /// still serves. If the read fails, the last result stands.
    private func checkClientService(_ name: String, obstacle: String?) async throws(OperatorError) {
        var absence: String?
        if let obstacle {
            let found = try await reader.read(.services, name)
            if found == nil {
                absence = "Service \(name) is missing and cannot be created: \(obstacle)"
            }
        }
        state.withLock { [absence] in $0.serviceAbsence = absence }
    }

    private func remove(
        _ resource: APIResource,
        _ name: String,
        of record: ClusterRecord
    ) async throws(OperatorError) {
        if record.accepted.spec.paused || state.withLock({ $0.absent.contains(resource) }) {
            return
        }
        let (api, namespace) = (context.api, record.namespace)
        // A user's own object may have this name.
        if let found = try await reader.read(resource, name),
            found.label(MetadataKey.uid) == record.uid
        {
            try await requesting {
                try await api.delete(resource, namespace: namespace, name: name, uid: found.uid)
            }
        }
        state.withLock { state in
            state.absent.insert(resource)
            state.ensured[Self.key(resource, name)] = nil
        }
    }

    func lastEnsured(_ resource: APIResource, _ name: String) -> Object? {
        state.withLock { $0.ensured[Self.key(resource, name)]?.object }
    }

    func noteEnsured(_ resource: APIResource, _ object: Object) {
        let now = context.clocks.monotonicNow()
        state.withLock { $0.ensured[Self.key(resource, object.name)] = (object: object, at: now) }
    }

    private static func key(_ resource: APIResource, _ name: String) -> String {
        "\(resource.kind)/\(name)"
    }

    private func apply(
        _ resource: APIResource,
        _ wanted: Object,
        _ record: ClusterRecord
    ) async throws(OperatorError) {
        // A forced apply would take over any object with this name.
        let existing = try await reader.find(resource, wanted.name, record)
        var object = wanted
        // An adopted Service outlasts the EtcdCluster, which could not create it again as it is.
        if existing?.label(MetadataKey.adoptedBy) != nil {
            object["metadata", "ownerReferences"] = .null
        }
        if resource == .services, object.name == record.name {
            let service = existing ?? .null
            let names = ClusterObjects(record, owner: context.owner).externalNames(of: service)
            let hasAddress = !service["status", "loadBalancer", "ingress"].items.isEmpty
            state.withLock { state in
                state.externalNames = names
                state.awaitsLoadBalancer =
                    record.accepted.spec.service.isLoadBalancer && !hasAddress
            }
        }
        if existing?.isTerminating == true {
            throw OperatorError(.state, "\(resource.kind) \(object.name) is terminating")
        }
        let key = Self.key(resource, object.name)
        if let last = state.withLock({ $0.applied[key] }), last.object == object,
            !last.version.isEmpty, last.version == existing?.resourceVersion
        {
            return
        }
        try await requesting {
            let version = try await context.api.apply(resource, object).resourceVersion
            state.withLock { $0.applied[key] = (object: object, version: version) }
        }
    }

    func ensureSecret(_ record: ClusterRecord) async throws(OperatorError) {
        let objects = ClusterObjects(record, owner: context.owner)
        var stored = try await reader.find(.secrets, objects.secretName, record)
        if stored == nil, !record.accepted.spec.paused {
            // Running agents trust only the CA that they started with.
            let data: Object
            if let secret {
                data = secret.data
            } else {
                data = try AgentSecret.generate(for: context.name)
            }
            do throws(APIError) {
                try await context.api.create(.secrets, objects.secret(data: data))
            } catch {
                guard error.isConflict else { throw OperatorError(.state, error.description) }
            }
            stored = try await reader.find(.secrets, objects.secretName, record)
        }
        guard let stored else {
            throw OperatorError(.notFound, "Secret \(objects.secretName) does not exist")
        }
        let current = try AgentSecret(stored["data"], of: context.name)
        state.withLock { $0.secret = current }
        var labeled = stored
        CommonMetadata.keeping(record.accepted.spec).apply(to: &labeled)
        guard labeled != stored, !record.accepted.spec.paused else { return }
        try await requesting { try await context.api.update(.secrets, labeled) }
    }
}
