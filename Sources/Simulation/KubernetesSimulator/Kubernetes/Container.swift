import Agent
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import KubernetesAPI
import OperatorSimulator
import ProcessesAndFiles
import SimulationKit
import StorageDoubles

/// A running container: the real agent on the Pod's volume, and the process table that it uses.
final class Container: ProcessHost, @unchecked Sendable {  // because one thread drives the world
    private unowned let world: KubernetesWorld
    let podUID: String
    let image: String
    let node: SimulatedNode
    let volume: SimulatedVolume
    let startedAt: Int
    /// Nil once the container has stopped.
    var agent: MemberAgent?
    /// Replaces `agent` in a work Pod.
    var work: SimulatedWork?
    private(set) var memberProcess: SimulatedProcess?
    /// Whether the kubelet has sent SIGTERM.
    var isTerminating = false
    /// Whether the member and the agent hang, neither responding nor exiting.
    var isHung = false
    /// When its readiness probe last succeeded.
    var readyAt: Int?
    private var exits: [ExitedProcess] = []
    private var logPath = ""

    init(_ world: KubernetesWorld, pod: Object, node: SimulatedNode, volume: SimulatedVolume) {
        self.world = world
        (podUID, image) = (pod.uid, pod.image)
        self.node = node
        self.volume = volume
        startedAt = world.stage.now
    }

    var podIP: String { "10.0.0.1" }

    /// Whether the container belongs to the adopted StatefulSet and runs a script instead of an
    /// agent.
    var isOriginal: Bool { world.statefulSet?.podNames.contains(volume.member) == true }

    /// Whether its image is one that the present operator must treat as below the floor.
    var isBelowFloor: Bool { image == world.outdatedImage }

    func startAgent() {
        if isOriginal { return }
        let root: StateDirectory
        do throws(OperatorError) {
            root = try StateDirectory(volume: SimulatedVolume.mountPath, on: volume.disk)
        } catch {
            fatalError("cannot mount a simulated volume: \(error)")
        }
        let checker = world.checker
        let truncates = world.options.bug == .truncatesSnapshot
        var tools = SimulatedTools(
            disk: volume.disk,
            mistake: truncates ? OperatorBug.losesLastWrite : nil,
            willRestore: { clusterID, _ in checker.seedBuilt(clusterID) }
        )
        tools.restoredUsers = { [unowned self] clusterID, snapshot, seed throws(OperatorError) in
            let users = snapshot.story.auth
            world.checker.access.seedBuilt(clusterID, from: users)
            let bug: SiteBug? = world.options.bug == .keepsOldUsers ? .restoresOldUsers : nil
            return try users.restored(for: seed, on: volume.disk, bug: bug, alias: world.aliased)
        }
        tools.builtOneOfSeveral = { [unowned world] seed in
            world.stage.count(.seedBuiltTogether)
            if let volume = world.volume(of: seed.name) { world.loseSeed?(volume) }
        }
        let identity = AgentIdentity(
            cluster: KubernetesWorld.cluster,
            member: volume.member,
            podUID: podUID,
            podIP: podIP
        )
        if volume.isWorkVolume {
            work = SimulatedWork(world, identity, volume: root)
            return
        }
        agent = MemberAgent(
            identity,
            volume: root,
            processes: self,
            tools: tools,
            programs: tools,
            clocks: world.clocks,
            logger: KubernetesWorld.logger
        )
    }

    /// Mirrors the agent daemon's once-a-second supervision.
    func superviseMember() {
        if isOriginal { world.statefulSet?.start(in: self) }
        guard memberProcess == nil, let agent else { return }
        world.spawnTask { [self] in
            let hadProcess = memberProcess != nil
            do throws(OperatorError) {
                try await agent.restartIfUnattended()
            } catch {
                world.note(.message, "the agent of \(volume.member) fails to restart it: \(error)")
            }
            if !hadProcess, memberProcess != nil { world.stage.count(.unattendedRestart) }
        }
    }

    func run(_ arguments: [String]) { memberProcess = world.startProcess(in: self, arguments) }

    func recordExit(_ exit: ExitedProcess, lastWords: String) {
        memberProcess = nil
        exits.append(exit)
        if lastWords.isEmpty || isOriginal { return }
        do throws(DiskError) {
            try volume.disk.createDirectory(Path.parent(of: logPath))
            try volume.disk.replace(logPath, with: Array("\(lastWords)\n".utf8))
        } catch {
            fatalError("cannot write a simulated member's log: \(error)")
        }
    }

    // MARK: - ProcessHost

    /// No process outlives its container.
    func adopt(ifOlderThan age: Duration) throws(OperatorError) -> Int { 0 }

    func process(using data: String) -> ProcessState {
        guard let running = memberProcess, running.data == data else { return ProcessState.none }
        return .running(processID: running.id, since: world.monotonic(running.since))
    }

    func isStopping(_ data: String) -> Bool { memberProcess?.terminatedAt != nil }

    func takeEnded(_ data: String) -> [ExitedProcess] {
        let taken = exits
        exits = []
        return taken
    }

    func directoriesInUse(below directory: String) -> [String] {
        guard let running = memberProcess, running.data.hasPrefix(directory + "/") else {
            return []
        }
        return [running.data]
    }

    func start(
        _ program: String,
        _ arguments: [String],
        data: String,
        log: String
    ) throws(OperatorError) -> Int32 {
        guard agent != nil else { throw OperatorError(.process, "the container has stopped") }
        guard memberProcess == nil else {
            throw OperatorError(.process, "a process is running already", at: data)
        }
        let started = world.startProcess(in: self, arguments)
        memberProcess = started
        logPath = log
        return started.id
    }

    /// A simulated member never outlasts its grace period.
    func stop(_ data: String, patience: Duration) throws(OperatorError) -> Bool {
        guard let running = memberProcess, running.terminatedAt == nil else { return false }
        world.terminate(running)
        return true
    }
}
