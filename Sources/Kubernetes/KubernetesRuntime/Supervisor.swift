import Adapters
import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import Logging
import NIOPosix
import Rules
import Synchronization

/// Runs one worker for each EtcdCluster, and triggers it when the cluster's objects change.
final class Supervisor: Sendable {
    /// The caches of one watched namespace, or of all.
    private struct Scope {
        let clusters: Informer
        let pods: Informer
        let claims: Informer
        /// Their sync is not awaited: healing must not depend on the EtcdBackup and EtcdUser CRDs.
        let backups: Informer
        let users: Informer
        /// Not awaited either: without it, Services are still repaired periodically.
        let services: Informer

        var hasSynced: Bool { clusters.hasSynced && pods.hasSynced && claims.hasSynced }
    }

    private struct Running {
        /// The EtcdCluster's UID.
        let uid: String
        let worker: ClusterWorker
        let runtime: PodRuntime
        let task: Task<Void, Never>
        let finished: Latch
    }

    /// Workers that started together would also reconcile together from then on.
    private static let startSpacing = Duration.milliseconds(25)

    private let configuration: KubernetesOperator.Configuration
    private let api: any APIServer
    private let progress: AsyncStream<Progress>.Continuation
    private let logger: Logger
    private let scopes: [Scope]
    private let nodes: Informer
    private let zones = ZoneCache()
    private let deletion: DataDeletion
    private let fleet = Fleet(sharesMachine: false)
    private let threads: [WorkerThread] = (0..<4).map { _ in WorkerThread() }
    private let observations = RequestLimit(128)
    private let changed = WakeSignal()
    private let workers = Mutex<[ClusterName: Running]>([:])
    /// A first reconcile opens TLS connections to all agents. Too many at once would time out, and
    /// their retries would keep the operator overloaded.
    private let firstReconciles = RequestLimit(12)

    /// - Parameter api: For all requests but the informers'.
    init(
        _ configuration: KubernetesOperator.Configuration,
        client: KubernetesClient,
        api: any APIServer,
        progress: AsyncStream<Progress>.Continuation,
        logger: Logger
    ) {
        func informer(
            _ resource: APIResource,
            _ namespace: String?,
            label: String? = nil,
            reduce: @escaping @Sendable (Object) -> Object = { $0 },
            cluster: @escaping @Sendable (Object) -> ClusterName? = { _ in nil }
        ) -> Informer {
            Informer(
                client: client,
                resource: resource,
                namespace: namespace,
                labelSelector: label,
                reduce: reduce,
                group: { cluster($0)?.description },
                logger: logger
            )
        }
        let label = MetadataKey.cluster
        let watched = Set(configuration.namespaces)
        let namespaces: [String?] = watched.isEmpty ? [nil] : watched.map { $0 }
        scopes = namespaces.map { namespace in
            Scope(
                clusters: informer(.etcdClusters, namespace),
                pods: informer(
                    .pods,
                    namespace,
                    label: label,
                    reduce: { PodView.reduce($0) },
                    cluster: { $0.labeledCluster }
                ),
                claims: informer(.claims, namespace, label: label, cluster: { $0.labeledCluster }),
                backups: informer(
                    .etcdBackups,
                    namespace,
                    cluster: { EtcdBackup(served: $0).cluster }
                ),
                users: informer(.etcdUsers, namespace, cluster: { $0.userCluster }),
                services: informer(
                    .services,
                    namespace,
                    label: label,
                    reduce: { $0.keeping("metadata") },
                    cluster: { $0.labeledCluster }
                )
            )
        }
        nodes = informer(.nodes, nil, reduce: { NodeView.reduce($0) })
        deletion = DataDeletion(api: api, namespaces: namespaces, clocks: .machine, logger: logger)
        self.configuration = configuration
        self.api = api
        self.progress = progress
        self.logger = logger
    }

    /// Returns once the task is canceled and every worker has stopped.
    func run() async {
        let onCluster: Informer.Handler = { old, new in self.clusterChanged(old, new) }
        let onMember: Informer.Handler = { old, new in self.memberChanged(new ?? old) }
        let onNode: Informer.Handler = { old, new in self.nodeChanged(old, new) }
        let onBackup: Informer.Handler = { old, new in
            // Ignore status writes, which change neither the UID nor the generation.
            guard let new, old?.uid != new.uid || old?.generation != new.generation else { return }
            self.trigger(EtcdBackup(served: new).cluster)
        }
        let onUser: Informer.Handler = { old, new in
            guard old?.uid != new?.uid || old?.generation != new?.generation else { return }
            for case let user? in [old, new] { self.trigger(user.userCluster) }
        }
        let onService: Informer.Handler = { old, new in
            if old?.uid != new?.uid { self.memberChanged(new ?? old) }
        }
        await withDiscardingTaskGroup { tasks in
            tasks.addTask { await self.nodes.run(onChange: onNode) }
            for scope in scopes {
                tasks.addTask { await scope.clusters.run(onChange: onCluster) }
                tasks.addTask { await scope.pods.run(onChange: onMember) }
                tasks.addTask { await scope.claims.run(onChange: onMember) }
                tasks.addTask { await scope.backups.run(onChange: onBackup) }
                tasks.addTask { await scope.users.run(onChange: onUser) }
                tasks.addTask { await scope.services.run(onChange: onService) }
            }
            tasks.addTask { await self.supervise() }
            tasks.addTask { await self.samplePausedLogs() }
        }
    }

    /// See `LogPause`.
    private func samplePausedLogs() async {
        while (try? await Task.sleep(for: .seconds(1))) != nil {
            let now = Clocks.machine.monotonicNow()
            for running in allWorkers.values where running.runtime.work.pause.wantsSample(at: now) {
                running.worker.trigger()
            }
        }
    }

    private func supervise() async {
        while !Task.isCancelled {
            // A namespace that cannot be listed must not hold up the others.
            let synced = scopes.filter { $0.hasSynced && nodes.hasSynced }
            updateWorkers(in: synced)
            for running in allWorkers.values where running.worker.isStuck {
                Task { await running.worker.reportIfStuck() }
            }
            for scope in synced {
                await reportUnmatched(scope.backups, scope.clusters, api: api, logger: logger)
                await reportUnmatched(users: scope.users, scope.clusters, api: api, logger: logger)
            }
            // In this loop, so that no worker starts on data that is being deleted.
            let workers = allWorkers
            if !synced.isEmpty { await deletion.advance { workers[$0]?.task.isCancelled == false } }
            // An informer does not announce its first list if that is empty.
            let delay: Duration = synced.count == scopes.count ? .seconds(10) : .milliseconds(250)
            await changed.wait(atMost: delay)
        }
        let remaining = allWorkers.values
        for running in remaining { running.task.cancel() }
        for running in remaining { await running.task.value }
    }

    /// The cached EtcdClusters.
    var resources: [Object] { scopes.flatMap { $0.clusters.objects } }

    var users: [Object] { scopes.flatMap { $0.users.objects } }

    var backups: [Object] { scopes.flatMap { $0.backups.objects } }

    private var allWorkers: [ClusterName: Running] { workers.withLock { $0 } }

    private func updateWorkers(in synced: [Scope]) {
        var wanted: [ClusterName: (resource: Object, scope: Scope)] = [:]
        for scope in synced {
            for resource in scope.clusters.objects where !resource.isTerminating {
                wanted[resource.clusterName] = (resource, scope)
            }
        }
        for (name, running) in allWorkers {
            if wanted[name]?.resource.uid != running.uid { running.task.cancel() }
            // Until the worker has finished, its entry keeps a second worker off the same record.
            if running.finished.isOpen { workers.withLock { $0[name] = nil } }
        }
        let existing = allWorkers
        let new = wanted.filter { existing[$0.key] == nil }
        func isReady(_ resource: Object) -> Bool { resource.condition("Ready")["status"] == "True" }
        // Clusters that may need healing start first.
        let ordered = new.sorted { !isReady($0.value.resource) && isReady($1.value.resource) }
        for (index, (name, entry)) in ordered.enumerated() {
            let thread = threads[(existing.count + index) % threads.count]
            let (worker, runtime) = makeWorker(for: entry.resource, in: entry.scope, on: thread)
            let finished = Latch()
            let task = Task(executorPreference: thread) {
                // After a cancellation `run` only cleans up.
                try? await Task.sleep(for: Self.startSpacing * index)
                let isAdmitted = await self.firstReconciles.acquire()
                await withTaskGroup { group in
                    group.addTask {
                        // `refresh` times out after a few seconds, so a hung cluster delays no
                        // other.
                        await worker.refresh()
                        if isAdmitted { self.firstReconciles.release() }
                    }
                    await worker.run()
                }
                finished.open()
                self.changed.ring()
            }
            let running = Running(
                uid: entry.resource.uid,
                worker: worker,
                runtime: runtime,
                task: task,
                finished: finished
            )
            workers.withLock { $0[name] = running }
            // The first reconcile may have missed a change while the worker was not listed.
            worker.trigger()
        }
    }

    // MARK: - Triggers

    private func clusterChanged(_ old: Object?, _ new: Object?) {
        if let old, new == nil { deletion.noteDeletion(of: old) }
        if let old, new?.isTerminating ?? true { announceDeletion(of: new ?? old) }
        guard let old, let new, old.uid == new.uid, !new.isTerminating else {
            return changed.ring()
        }
        // Ignore the worker's own status writes, which change neither.
        if old.generation != new.generation || old.annotations != new.annotations {
            trigger(new.clusterName)
        }
    }

    /// Records the deletion in the backup stores, unless the Pods were orphaned and keep serving.
    private func announceDeletion(of resource: Object) {
        guard let running = allWorkers[resource.clusterName], running.uid == resource.uid,
            !running.task.isCancelled, resource[Informer.finalStateUnknown].boolValue != true,
            !resource["metadata", "finalizers"].items.contains(.string("orphan"))
        else { return }
        Task {
            guard let warning = await running.runtime.announceDeletion() else { return }
            await StatusPublisher(resource: resource, api: api, clocks: .machine, logger: logger)
                .warn(.lastWritesUnsaved, warning)
        }
    }

    private func memberChanged(_ object: Object?) {
        if let cluster = object?.labeledCluster { trigger(cluster) }
    }

    /// Ignores heartbeats.
    private func nodeChanged(_ old: Object?, _ new: Object?) {
        if old?["spec"] != new?["spec"] || old?.labels != new?.labels { zones.forget() }
        guard let old, let new else { return }
        if NodeView(old) == NodeView(new) { return }
        for scope in scopes {
            for pod in scope.pods.objects where pod["spec", "nodeName"] == .string(new.name) {
                memberChanged(pod)
            }
        }
    }

    private func trigger(_ name: ClusterName) {
        allWorkers[name]?.worker.trigger()
    }

    // MARK: - Wiring

    private func makeWorker(
        for resource: Object,
        in scope: Scope,
        on thread: WorkerThread
    ) -> (ClusterWorker, PodRuntime) {
        let name = resource.clusterName
        let group = name.description
        let uid = resource.uid
        var logger = self.logger
        logger[metadataKey: "cluster"] = "\(name)"
        let current: @Sendable () -> Object? = {
            let object = scope.clusters.object(namespace: name.namespace, name: name.name)
            guard let object, object.uid == uid, !object.isTerminating else { return nil }
            return object
        }
        var context = ClusterContext(
            name: name,
            api: api,
            owner: resource.asOwner,
            memberImage: configuration.memberImage,
            pullPolicy: configuration.pullPolicy,
            pods: { scope.pods.objects(in: group) },
            claims: { scope.claims.objects(in: group) },
            node: { [nodes] node in nodes.object(namespace: nil, name: node) },
            annotations: { current()?.annotations ?? [:] },
            clocks: .machine,
            logger: logger
        )
        context.pullSecrets = configuration.pullSecrets
        context.operatorNamespace = configuration.operatorNamespace
        context.nodes = { [nodes] in nodes.objects }
        context.zones = { [nodes, zones] pod in zones.zones(of: nodes.objects, for: pod) }
        context.backupRequests = {
            EtcdBackup.requests(for: name, in: scope.backups.objects(in: group))
        }
        context.keptRequests = {
            guard scope.backups.hasSynced else { return nil }
            return EtcdBackup.keptNames(for: name, in: scope.backups.objects(in: group))
        }
        context.services = { scope.services.hasSynced ? scope.services.objects(in: group) : nil }
        let (agent, work, limit) = (context.connectAgent, context.connectWork, observations)
        context.connectAgent = {
            LimitedAgent<any AgentConnection>(connection: agent($0, $1, $2, $3), limit: limit)
        }
        context.connectWork = {
            LimitedAgent<any WorkConnection>(connection: work($0, $1, $2, $3), limit: limit)
        }
        let records = ConfigMapRecords(
            resource: resource,
            api: api,
            clocks: .machine,
            logger: logger,
            onRollback: { self.allWorkers[name]?.task.cancel() }
        )
        let runtime = PodRuntime(context: context, records: records)
        let members = EtcdMembers(
            group: MultiThreadedEventLoopGroup.singleton,
            access: runtime.access,
            // A new leader connects to all clusters at once, and must not report them as down.
            retriesFirstLook: true,
            checksWrites: true
        )
        let executor = Executor(
            records: records,
            runtime: runtime,
            placement: runtime.placement,
            volumes: runtime.volumes,
            members: members,
            programs: ImageStore(image: configuration.memberImage),
            certificates: PodCertificates(runtime),
            passwords: PodPasswords(runtime),
            clocks: .machine,
            logger: logger
        )
        var specs = ResourceSpecs(records: records, logger: logger, resource: current)
        specs.backupRequests = context.backupRequests
        specs.users = { DeclaredUsers(of: name, in: scope.users) }
        let worker = ClusterWorker(
            specs: specs,
            executor: executor,
            backups: WorkPodBackups(runtime),
            backupWork: WorkPodBackups(runtime),
            users: UserPorts(
                requests: EtcdAuth(members),
                store: UserSecrets(runtime),
                copies: CopiedSecrets(runtime)
            ),
            fleet: fleet,
            planner: Rules.plan,
            progress: progress,
            background: { body in _ = Task(executorPreference: thread) { await body() } }
        )
        return (worker, runtime)
    }
}
