import Adapters
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Logging
import OperatorSimulator
import SeededRandom
import SimulationKit

/// A Kubernetes cluster with one EtcdCluster. The operator and the agents are real; the control
/// plane, the kubelets and the members are models. Times are in microseconds.
final class KubernetesWorld: @unchecked Sendable {  // because one thread drives the world
    static let cluster = ClusterName(namespace: "default", name: "db")
    static let recordName = "db-record"
    static let workPodName = "db-work"
    static let firstImage = "etcd-operator:simulated"
    static let defaultClass = "standard"
    static let logger = Logger(label: "world") { _ in SwiftLogNoOpLogHandler() }

    let stage: SimulationScheduler
    let options: KubernetesOptions
    let taskExecutor = DeterministicExecutor()
    let store = ObjectStore()
    lazy var checker = KubernetesChecker(self)
    lazy var tenants = SimulatedTenants(self)
    lazy var teams = SimulatedTeams(self, seed.generator(for: 59))
    private let seed: Seed
    private let passwords = PasswordAliases()

    /// The StatefulSet to adopt; nil if the cluster starts empty.
    private(set) var statefulSet: SimulatedStatefulSet?

    var nodes: [SimulatedNode] = []
    /// Every volume that was ever provisioned, oldest first.
    var volumes: [SimulatedVolume] = []
    var containers: [Container] = []
    var processes: [SimulatedProcess] = []
    var lastProcessID: Int32 = 100

    /// The operator that holds the Lease, and deposed ones that still run.
    var operators: [OperatorProcess] = []
    /// When another operator can have the Lease.
    var leaseFreeAt = 0
    private var operatorCount = 0
    private var isUpgraded = false
    /// The image that is below the floor of the operator that is installed.
    private(set) var outdatedImage: String?
    var operatorImage: String { isUpgraded ? "etcd-operator:upgraded" : Self.firstImage }

    var faultEnds: [Fault: Int] = [:]
    /// Set while `Fault.lostSeed` waits for one of several seeds to be built.
    var loseSeed: ((SimulatedVolume) -> Void)?
    /// The most Pods that `Fault.podQuota` allows.
    var podQuota = 0
    /// The snapshots of requested restores, by restore ID.
    var snapshots: [String: SimulatedSnapshot] = [:]
    /// Images that can no longer be pulled.
    var lostImages: Set<String> = []
    /// ServiceAccounts that a spec has named, and that do not exist.
    var missingAccounts: Set<String> = []
    var classesWithoutDriver: Set<String> = []
    /// When the scheduler began to wait for a missing driver, by Pod UID.
    var bindingSince: [String: Int] = [:]
    /// The waits of the last plan, which the status may report.
    var waits: [Wait] = []
    /// `stalledWait` when the status was written. Later plans may word it differently.
    var publishedWait: Wait?
    var wallOffset = Duration.zero
    /// Every version of the record's ConfigMap, oldest first.
    private(set) var recordHistory: [Object] = []
    private var decodedRecord: (version: String, record: ClusterRecord?) = ("", nil)
    private var decodedStatus: (version: String, status: ClusterStatus?)?

    init(_ seed: Seed, _ options: KubernetesOptions, trace: Trace) {
        self.options = options
        self.seed = seed
        stage = SimulationScheduler(seed, Network.Options(), trace)
        store.now = { [unowned self] in wallNow }
        store.onChange = { [unowned self] resource, name, object in
            objectChanged(resource, name, object)
        }
        // Enough for the largest cluster, a recovery's seed and a cordoned node.
        let plenty = max(options.replicas, 5) + 3 + options.originals
        for _ in 0..<(options.hasSpareNodes ? plenty : options.replicas) { addNode() }
        addStorageClass(Self.defaultClass)
        if options.originals > 0 {
            statefulSet = SimulatedStatefulSet(self, size: options.originals)
        }
    }

    // MARK: - Time

    func isActive(_ fault: Fault) -> Bool { stage.now < (faultEnds[fault] ?? 0) }

    /// Whether an active fault affects the current request.
    func strikes(_ fault: Fault) -> Bool { isActive(fault) && stage.generator.chance(0.4) }

    func latency() -> Int { stage.generator.within(500...options.slowest) }

    func spawnTask(_ body: @escaping @Sendable () async -> Void) {
        _ = Task(executorPreference: taskExecutor) { await body() }
    }

    // MARK: - Starting and ending

    func start() {
        stage.repeatEvery(500_000) { [unowned self] in tickMembers() }
        stage.repeatEvery(1_000_000) { [unowned self] in
            runKubelets()
            statefulSet?.reconcile()
            runControlPlane()
            if options.hasUsers { tenants.collectGarbage() }
            upgradeOperator()
            electOperator()
        }
    }

    /// Shuts down, leaving no suspended tasks or reference cycles.
    func close() {
        for process in operators { process.kill("at the end of the run") }
        taskExecutor.close()
        for container in containers { stop(container) }
    }

    var activeOperator: OperatorProcess? { operators.first { !$0.isDeposed } }

    private func upgradeOperator() {
        guard options.startsBelowFloor || options.convertsData, !isUpgraded,
            record?.activity == .serving
        else { return }
        (isUpgraded, outdatedImage) = (true, options.startsBelowFloor ? Self.firstImage : nil)
        for process in operators { process.kill("because it is upgraded") }
    }

    /// Installs an operator that still works with the first image.
    func goBackOneRelease() {
        guard outdatedImage != nil else { return }
        outdatedImage = nil
        for process in operators { process.kill("because the user goes back one release") }
    }

    private func electOperator() {
        guard activeOperator == nil, stage.now >= leaseFreeAt, !isActive(.apiOutage) else { return }
        operatorCount += 1
        let process = OperatorProcess(self, number: operatorCount)
        operators.append(process)
        process.start()
    }

    // MARK: - Objects

    private func objectChanged(_ resource: APIResource, _ name: String, _ object: Object?) {
        if resource == .configMaps, name == Self.recordName, let object {
            recordHistory.append(object)
        }
        for process in operators { process.cache.send(resource, name, object) }
    }

    var watchedResources: [APIResource] {
        [.etcdClusters, .pods, .claims, .nodes, .services] + (options.hasUsers ? [.etcdUsers] : [])
    }

    func aliased(_ account: Account) -> Account { passwords.alias(account) }

    var resource: Object { store.get(.etcdClusters, Self.cluster.name) ?? .null }

    var status: ClusterStatus? {
        let version = resource.resourceVersion
        if let known = decodedStatus, known.version == version { return known.status }
        let decoded = try? JSON.decode(ClusterStatus.self, from: resource["status"].json.utf8)
        decodedStatus = (version: version, status: decoded)
        return decoded
    }

    /// The wait whose message the condition `Stalled` shows.
    var stalledWait: Wait? {
        let stall = resource.condition("Stalled")
        guard stall["status"].stringValue == "True", let message = stall["message"].stringValue
        else { return nil }
        var known = waits
        if let publishedWait { known.append(publishedWait) }
        let shown = known.filter { message == $0.message || message.hasPrefix("\($0.message); ") }
        let reason = stall["reason"].stringValue
        return shown.first(where: { $0.cause.reason.rawValue == reason }) ?? shown.first
    }

    /// The record as the API server has it.
    var record: ClusterRecord? {
        guard let object = store.get(.configMaps, Self.recordName) else { return nil }
        if decodedRecord.version != object.resourceVersion {
            decodedRecord = (object.resourceVersion, object.clusterRecord)
        }
        return decodedRecord.record
    }

    func volume(of member: String) -> SimulatedVolume? { volumes.last { $0.member == member } }

    func container(of member: String) -> Container? {
        containers.first { $0.volume.member == member }
    }
}
