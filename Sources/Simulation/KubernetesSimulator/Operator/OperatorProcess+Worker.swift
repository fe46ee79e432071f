import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import OperatorSimulator
import Rules
import SeededRandom
import SimulationKit

extension OperatorProcess {
    /// Connects the real worker to the simulated ports, as `Supervisor` does to the real ones.
    func makeWorker() -> ClusterWorker {
        let logger = KubernetesWorld.logger
        let first = cachedResource
        let store = ConfigMapRecords(
            resource: first,
            api: APIPort(process: self),
            clocks: world.clocks,
            logger: logger,
            onRollback: { [self] in noteRollback() }
        )
        records = store
        needsNewWorker = false
        let runtime = PodRuntime(context: makeContext(), records: store)
        let executor = Executor(
            records: store,
            runtime: runtime,
            placement: runtime.placement,
            volumes: runtime.volumes,
            members: MembersPort(process: self),
            programs: ImageStore(image: world.operatorImage),
            certificates: FixedCertificates(),
            passwords: PodPasswords(runtime),
            clocks: world.clocks,
            newUID: { [self] in String(world.stage.generator.next(), radix: 16) },
            logger: logger
        )
        let missesEdits = world.options.bug == .missesSpecEdits
        var specs = ResourceSpecs(records: store, logger: logger) { [self] () -> Object? in
            missesEdits ? first : cachedResource
        }
        specs.users = { [self] in DeclaredUsers(served: cache.all(.etcdUsers), isComplete: true) }
        let users = UserPorts(
            requests: MembersPort(process: self),
            store: UserSecrets(runtime),
            copies: CopiedSecrets(runtime)
        )
        let progress = AsyncStream.makeStream(of: Progress.self).continuation
        progress.finish()
        return ClusterWorker(
            specs: specs,
            executor: executor,
            backups: WorkPodBackups(runtime),
            backupWork: WorkPodBackups(runtime),
            users: world.options.hasUsers ? users : nil,
            fleet: Fleet(sharesMachine: false),
            planner: { [self] seen in decide(seen) },
            progress: progress,
            background: { [self] body in runInBackground(body) }
        )
    }

    private func makeContext() -> ClusterContext {
        var context = ClusterContext(
            name: KubernetesWorld.cluster,
            api: APIPort(process: self),
            owner: ["kind": "EtcdCluster", "name": .string(KubernetesWorld.cluster.name)],
            memberImage: world.operatorImage,
            pullPolicy: nil,
            pods: { [self] in cache.all(.pods) },
            claims: { [self] in cache.all(.claims) },
            node: { [self] wanted in cache.all(.nodes).first { $0.name == wanted } },
            annotations: { [self] in cachedAnnotations },
            clocks: world.clocks,
            logger: KubernetesWorld.logger
        )
        context.volumeAPI = APIPort(process: self, delaysReads: false)
        context.nodes = { [self] in cache.all(.nodes) }
        context.services = { [self] in cache.all(.services) }
        context.connectAgent = { [self] recipient, _, _, _ in
            AgentPort(process: self, recipient: recipient)
        }
        context.connectWork = { [self] recipient, _, _, _ in
            WorkPort(process: self, recipient: recipient)
        }
        context.sleep = { [self] duration in
            await world.sleep(Int(duration / Duration.microseconds(1)))
        }
        return context
    }

    private var cachedResource: Object { cache.all(.etcdClusters).first ?? .null }

    private var cachedAnnotations: [String: String] {
        guard world.options.bug == .trustsSilence else { return cachedResource.annotations }
        var ids: [String] = []
        for container in world.containers where container.node.state == .partitioned {
            guard let replica = container.memberProcess?.replica else { continue }
            ids.append(String(replica.id, radix: 16))
        }
        return [SimulatedUser.lostMembersKey: ids.joined(separator: ",")]
    }

    private func decide(_ observed: Observation) -> Plan {
        var seen = observed
        for index in seen.members.indices where world.options.bug == .ignoresReadiness {
            seen.members[index].receivesClients = true
            seen.members[index].withoutClientsAt = nil
        }
        if world.options.bug == .ignoresStranding { seen.strandedMembers = [] }
        if world.options.bug == .dropsRetainedVolumes { seen = seen.withoutAbsentData }
        if world.options.bug == .holdsRevertInPods { seen = seen.withoutCorrections }
        var plan = Rules.plan(seen.expiredTrash.isEmpty ? seen : seen.withInventedBackup)
        plan.jobs.removeAll { $0.kind != .fetching }
        if !isDead { world.checker.operatorPlanned(plan) }
        if !isDead, !isDeposed {
            world.checker.access.operatorPlanned(plan, seen)
            world.checker.checkEdits(in: plan, seen)
            world.checker.checkFloor(in: plan, seen, refusing: refusingAgents)
            RareSituations.count(plan, seen, in: world)
            world.waits = plan.waits(seen)
            if !seen.strandedMembers.isEmpty, plan.steps.contains(where: \.allocatesMember) {
                world.stage.count(.movedByReplacement)
            }
        }
        if let occasion = plan.replacementOccasion { world.stage.count(occasion) }
        if plan.correctsSettings { world.stage.count(.settingsCorrected) }
        trace(plan)
        return plan
    }

    private func runInBackground(_ body: @escaping @Sendable () async -> Void) {
        let started = Task(executorPreference: world.taskExecutor) { [self] in
            await body()
            sleeper.ring()
        }
        if isDead { started.cancel() } else { tasks.append(started) }
    }

    private func noteRollback() {
        world.stage.count(.rollbackDetected)
        needsNewWorker = true
    }
}

extension Step {
    fileprivate var allocatesMember: Bool { if case .allocateMember = self { true } else { false } }
}
