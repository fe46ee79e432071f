import Adapters
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import Logging
import Synchronization

/// Writes an EtcdCluster's status subresource and its Events.
///
/// Both have budgets, because an overloaded machine makes clusters flap, and their writes would
/// add to the load.
final class StatusPublisher: Sendable {
    /// The inputs of a published status.
    private struct Source: Equatable {
        let status: ClusterStatus
        let generation: Int64
        let serviceURL: String?
        let engine: String?
        let warnings: [String]
        let zones: [String: String]
        let pendingActions: [String]
    }

    private struct State {
        var latest: ClusterStatus?
        /// When this operator computed it.
        var latestAt: Timestamp?
        /// Shown instead of `latest` while the worker has no spec to reconcile.
        var rejected: ClusterStatus?
        /// The API server's generation of the spec that the worker last read.
        var generation: Int64 = 0
        var serviceURL: String?
        var engine: String?
        var warnings: [String] = []
        var zones: [String: String] = [:]
        var pendingActions: [String] = []
        var written = Object.null
        /// The source of `written`, which spares an idle cluster the encoding.
        var source: Source?
        /// The last write, successful or not.
        var attempt: (source: Source, at: Duration)?
        /// Ready has not been True since the generation or the cluster ID changed.
        var awaitsReady = true
        /// For writes within `interval` of the previous one.
        var budget = WriteBudget(burst: 30, interval: .seconds(20))
        /// By reason, so that a frequent Event does not displace a rare one.
        var eventBudgets: [String: WriteBudget] = [:]

        var current: Source? {
            (rejected ?? latest).map {
                Source(
                    status: $0,
                    generation: generation,
                    serviceURL: serviceURL,
                    engine: engine,
                    warnings: warnings,
                    zones: zones,
                    pendingActions: pendingActions
                )
            }
        }

        mutating func admit(_ source: Source, isMinor: Bool, at now: Duration) -> Bool {
            // Never throttle a new generation, which users wait for, or a new cluster ID, which
            // prevents a second bootstrap.
            let isNew =
                attempt?.source.generation != source.generation
                || attempt?.source.status.clusterID != source.status.clusterID
            // Users also wait for the end of that change, whose steps may have used up the budget.
            let isReady = source.status.condition(.ready)?.status == .true
            let isAwaited = isNew || (awaitsReady && isReady)
            if isAwaited { awaitsReady = !isReady }
            if !isAwaited, let attempt, now - attempt.at < StatusPublisher.interval {
                guard !isMinor, budget.spend(at: now) else { return false }
            }
            attempt = (source: source, at: now)
            return true
        }
    }

    /// Revisions, sizes and times change with every write to etcd, and are published this often.
    private static let interval = Duration.seconds(10)
    private static let eventBudget = WriteBudget(burst: 16, interval: .seconds(60))

    private let resource: Object
    private let api: any APIServer
    private let clocks: Clocks
    private let logger: Logger
    private let state: Mutex<State>

    init(resource: Object, api: any APIServer, clocks: Clocks, logger: Logger) {
        // A status that cannot be decoded is only a loss of history.
        let stored = try? ClusterStatus(served: resource["status"])
        state = Mutex(State(latest: stored))
        self.resource = resource
        self.api = api
        self.clocks = clocks
        self.logger = logger
    }

    // MARK: - Status

    /// The latest status, written or not.
    var latest: ClusterStatus? { state.withLock { $0.latest } }

    var latestWithTime: (ClusterStatus, Timestamp)? {
        state.withLock { state in
            guard let status = state.latest, let time = state.latestAt else { return nil }
            return (status, time)
        }
    }

    /// Later statuses describe this generation.
    func observe(generation: Int64) {
        state.withLock { state in
            state.generation = generation
            state.rejected = nil
        }
    }

    func setServiceURL(_ url: String) { state.withLock { $0.serviceURL = url } }

    /// `kubectl get` cannot show `spec.engine.type`, which is defaulted for an external etcd too.
    func setEngine(of spec: ClusterSpec) {
        let type: String =
            switch spec.engine {
            case .embedded: "embedded"
            case .etcd: "etcd"
            }
        let engine = spec.isExternal ? "external" : type
        state.withLock { $0.engine = engine }
    }

    /// These warnings are listed after the spec's.
    func setWarnings(_ warnings: [String]) { state.withLock { $0.warnings = warnings } }

    /// - Parameter zones: By member.
    func setZones(_ zones: [String: String]) { state.withLock { $0.zones = zones } }

    /// The actions become `status.plan.objects`.
    func setPendingActions(_ actions: [String]) { state.withLock { $0.pendingActions = actions } }

    /// Reports this generation as invalid, from the next `flush` until the next `observe`.
    func reject(generation: Int64, because message: String) async {
        let current = state.withLock { $0 }
        if current.rejected != nil, current.generation == generation { return }
        let now = clocks.wallNow()
        var status = current.rejected ?? current.latest ?? ClusterStatus()
        let reason = Reason.specRejected.rawValue
        status.updated = now
        status.plan = PlanStatus(reason: message, blockedBy: reason)
        status.set(.ready, .false, reason: reason, message: message, at: now)
        status.markStalled(reason: reason, message: message, at: now)
        state.withLock { state in
            state.generation = generation
            state.rejected = status
        }
        await warn(.specRejected, message)
    }

    func publish(_ status: ClusterStatus) async throws(OperatorError) {
        let now = clocks.wallNow()
        state.withLock { ($0.latest, $0.latestAt) = (status, now) }
        try await write()
    }

    /// Publishes what the previous reconcile left unwritten: a throttled status, or a generation
    /// that did not change the status.
    func flush() async throws(OperatorError) {
        // Before the first reconcile, the status is the previous operator's.
        if state.withLock({ $0.generation }) > 0 { try await write() }
    }

    private func write() async throws(OperatorError) {
        let current = state.withLock { $0 }
        guard let source = current.current, source != current.source else { return }
        let status = render(source)
        if status == current.written { return state.withLock { $0.source = source } }
        let now = clocks.monotonicNow()
        let isMinor = Self.essentials(of: status) == Self.essentials(of: current.written)
        guard state.withLock({ $0.admit(source, isMinor: isMinor, at: now) }) else { return }
        var object = Object.named(resource.name, in: resource.namespace)
        // The UID keeps this status off a later EtcdCluster of the same name.
        object["metadata", "uid"] = .string(resource.uid)
        object["status"] = status
        do throws(APIError) {
            try await api.apply(.etcdClusters, object, status: true)
        } catch {
            // The write may have been applied, so the next one must not be skipped.
            state.withLock { state in
                state.written = .null
                state.source = nil
            }
            throw OperatorError(.state, error.description)
        }
        state.withLock { state in
            state.written = status
            state.source = source
        }
    }

    private func render(_ source: Source) -> Object {
        let (status, generation) = (source.status, source.generation)
        var published = status
        published.serviceURL = source.serviceURL
        published.plan?.objects = source.pendingActions.isEmpty ? nil : source.pendingActions
        published.dbSizeText = status.dbSize.map { Quantity(bytes: $0).rounded }
        published.backupText = status.backupStanding
        // After a restart, the status that was read back has them already.
        let added = source.warnings.filter { status.warnings?.contains($0) != true }
        if !added.isEmpty { published.warnings = (status.warnings ?? []) + added }
        for index in published.members.indices {
            published.members[index].processID = nil
            published.members[index].zone = source.zones[published.members[index].name]
        }
        var object = Object(FieldTree(encoding: published))
        let selector = "\(MetadataKey.cluster)=\(resource.name),\(MetadataKey.role)=member"
        object["selector"] = .string(selector)
        if let engine = source.engine { object["engine"] = .string(engine) }
        object["observedGeneration"] = .integer(generation)
        var conditions = object["conditions"].items
        for index in conditions.indices {
            conditions[index]["observedGeneration"] = .integer(generation)
        }
        object["conditions"] = .list(conditions)
        return object
    }

    /// The status without the fields whose changes can wait.
    private static func essentials(of status: Object) -> Object {
        var result = status
        var members = status["members"].items
        for key in ["updated", "revision", "revisionTime", "dbSize", "dbSizeText"] {
            result[key] = .null
            for index in members.indices { members[index][key] = .null }
        }
        result["members"] = .list(members)
        result["plan", "objects"] = .null
        // Progress would use up the budget that the next change of a condition needs.
        for key in ["revision", "time", "synced", "lagSeconds"] { result["standby", key] = .null }
        for key in ["revision", "time"] { result["backup", "log", key] = .null }
        result["backup", "recoverable", "to"] = .null
        result["backup", "underWay"] = .null
        return result
    }

    // MARK: - Events

    func warn(_ reason: Reason, _ message: String) async {
        await publish(.warning, reason, message)
    }

    func inform(_ reason: Reason, _ message: String) async {
        await publish(.normal, reason, message)
    }

    private func publish(_ type: Event.Kind, _ reason: Reason, _ message: String) async {
        let event = Event(
            time: clocks.wallNow(),
            cluster: resource.clusterName,
            type: type,
            reason: reason.rawValue,
            message: message
        )
        await publish(event)
    }

    /// Best effort: every event is also logged.
    func publish(_ event: Event) async {
        let level: Logger.Level = event.type == .warning ? .warning : .info
        logger.log(level: level, "\(event.message)", metadata: ["reason": "\(event.reason)"])
        let now = clocks.monotonicNow()
        let isAllowed = state.withLock {
            $0.eventBudgets[event.reason, default: Self.eventBudget].spend(at: now)
        }
        guard isAllowed else { return }
        let object = render(event)
        do throws(APIError) {
            if event.count > 1, try await countRepetition(object) { return }
            try await api.create(.events, object)
        } catch {
            logger.warning("cannot record an event", metadata: ["error": "\(error)"])
        }
    }

    /// Returns false if the Event has expired or was never created.
    private func countRepetition(_ event: Object) async throws(APIError) -> Bool {
        let patch: Object = ["count": event["count"], "lastTimestamp": event["lastTimestamp"]]
        do throws(APIError) {
            try await api.mergePatch(.events, namespace: event.namespace, name: event.name, patch)
            return true
        } catch {
            if error.isNotFound { return false }
            throw error
        }
    }

    private func render(_ event: Event) -> Object {
        let first = event.firstTime ?? event.time
        // Repetitions get the same name. Only this process counts them, so a per-process hash seed
        // is fine.
        var hasher = Hasher()
        hasher.combine(first)
        hasher.combine(event.reason)
        hasher.combine(event.message)
        let suffix = String(UInt(bitPattern: hasher.finalize()), radix: 16)
        var object = Object.named("\(resource.name).\(suffix)", in: resource.namespace)
        object["involvedObject"] = resource.clusterReference
        object["involvedObject", "namespace"] = .string(resource.namespace)
        object["source", "component"] = "etcd-operator"
        object["type"] = .string(event.type.rawValue)
        object["reason"] = .string(event.reason)
        object["message"] = .string(event.message)
        object["count"] = .integer(Int64(event.count))
        object["firstTimestamp"] = .string(Timestamp(seconds: first.seconds).description)
        object["lastTimestamp"] = .string(Timestamp(seconds: event.time.seconds).description)
        return object
    }
}
