import Adapters
package import AgentProtocol
import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
import Essentials
import HostAdapters
package import Logging
package import ProcessesAndFiles
import Synchronization

/// Runs one member on one volume, on the operator's commands. Its methods may block on the volume.
package final class MemberAgent: Sendable {
    struct State: Sendable {
        /// When an operator last called, or else when the agent started.
        var lastContact: Duration
        var lastAutoRestart: Duration?
        /// The last exits that no operator has acknowledged.
        var exits: [MemberExit] = []
        var exitCount = 0
        /// How the latest process exited; nil while it runs.
        var lastCause: ExitCause?
        var slowSyncs = 0
        /// The serial of the newest command.
        var serial: MemberCommand.Serial?
        /// A command is using the volume.
        var isBusy = false
        var shuttingDownSince: Duration?
        var isShuttingDown: Bool { shuttingDownSince != nil }
        /// See `MemberCommand.leaveService`.
        var unreadyUntil: Duration?
        var isNameResolved = false
        /// The latest process was started with certificates.
        var servesTLS = false
        /// `memoryKills` when the latest process was started.
        var earlierMemoryKills: Int?
    }

    /// How long without operator contact before the agent restarts its member on its own.
    private static let contactTimeout = Duration.seconds(30)
    private static let restartInterval = Duration.seconds(10)
    private static let keptExits = 16

    let identity: AgentIdentity
    let volume: AgentVolume
    let volumes: DirectoryVolumes
    let transfer: SnapshotTransfer
    let processes: any ProcessHost
    let programs: any BinaryStore
    /// Nil if the member is embedded.
    let etcd: EtcdBinary?
    let logger: Logger
    /// Held from the admission of a start or stop until it has taken effect, so that a stop cannot
    /// overtake a start. `observe` never takes it.
    let ledger: Mutex<CommandLedger>
    /// Never held during I/O.
    let state: Mutex<State>
    /// Held while the member's certificate files are replaced.
    let certificateWrites = Mutex(())
    private let runtime: ProcessRuntime
    private let root: String
    private let binary: String
    private let clocks: Clocks
    private let instance = randomUID()

    package init(
        _ identity: AgentIdentity,
        volume root: StateDirectory,
        processes: any ProcessHost,
        tools: any RecoveryTools,
        programs: any BinaryStore,
        etcd: EtcdBinary? = nil,
        clocks: Clocks,
        logger: Logger
    ) {
        let directory = root.cluster(identity.cluster)
        let saved = CommandLedger(volume: root.root, disk: root.disk, logger: logger)
        self.identity = identity
        self.processes = processes
        self.clocks = clocks
        self.logger = logger
        self.root = root.root
        self.programs = programs
        self.etcd = etcd
        binary = etcd?.path ?? programs.embeddedPath
        volume = AgentVolume(directory: directory, member: identity.member)
        transfer = SnapshotTransfer(disk: root.disk)
        runtime = ProcessRuntime(directory, processes: processes, ports: Ports(records: []))
        volumes = DirectoryVolumes(
            directory,
            trash: root.root + "/trash",
            processes: processes,
            tools: tools,
            programs: programs,
            secretsDirectory: WorkMounts.copiesPath,
            clocks: clocks,
            logger: logger
        )
        state = Mutex(State(lastContact: clocks.monotonicNow(), serial: saved.newest))
        ledger = Mutex(saved)
    }

    var isRunning: Bool {
        if case .running = processes.process(using: volume.files.data) { true } else { false }
    }

    func accept(_ recipient: AgentRequest.Recipient, isContact: Bool = true) throws(OperatorError) {
        try identity.check(recipient)
        let now = clocks.monotonicNow()
        if isContact { state.withLock { $0.lastContact = now } }
    }

    // MARK: - Observing

    package func observe(
        _ request: AgentRequest.Observe
    ) async throws(OperatorError) -> AgentReport {
        try accept(request.recipient)
        try await runtime.refresh()
        // Exits are read afterwards, so that a report without a process has its exit.
        let process = await runtime.observe(identity.member)
        await collectExits()
        let observed = observeVolume(in: request.record, process: process.state)
        let slowSyncs = await runtime.takeSlowSyncs(of: identity.member)
        let known = state.withLock { state -> State in
            state.slowSyncs += slowSyncs
            if let cursor = request.cursor, cursor.agent == instance {
                let unseen = state.exitCount - min(max(cursor.exits, 0), state.exitCount)
                state.exits = Array(state.exits.suffix(unseen))
            }
            return state
        }
        let cursor = AgentReport.Cursor(agent: instance, exits: known.exitCount)
        let certificates = volume.certificateFiles
        var report = AgentReport(cursor: cursor, volume: observed, certificates: certificates)
        report.volume.isOnNFS = volume.files.isOnNFS(in: request.record)
        report.reportedRelease = MemberRelease(Release.current)
        let now = clocks.monotonicNow()
        if case .running(let id, let since) = process.state {
            report.processID = id
            report.runningFor = now - since
        }
        if case .foreign(let why) = process.state { report.foreignProcess = why }
        report.isStopping = process.isStopping
        if let killedAt = process.killedAt { report.killedAge = now - killedAt }
        // An unreadable volume is reported through its state.
        report.freeBytes = try? volume.directory.disk.freeSpace(root)
        report.exits = known.exits.map {
            AgentReport.Exit(
                cause: $0.cause,
                age: now - $0.at,
                ranFor: $0.ranFor,
                witnessed: $0.witnessed
            )
        }
        report.slowSyncs = known.slowSyncs
        report.isNameResolved = known.isNameResolved
        report.epoch = known.serial?.epoch ?? 0
        // An unreadable sentinel is reported through the volume's state.
        let owner: String? = try? volume.owner()
        if owner == request.record.uid { report.revision = known.serial?.revision }
        return report
    }

    private func observeVolume(in record: AgentRecord, process: ProcessState) -> VolumeObservation {
        if let blank = volume.blankState(in: record) { return VolumeObservation(state: blank) }
        let hasProcess = process != ProcessState.none
        // Testing the data directory's lock could make the running command fail.
        let isInUse = !hasProcess && state.withLock { $0.isBusy }
        if let member = record.volumeOwner(identity.member), !isInUse {
            return volumes.observe(member, in: record, isRunning: hasProcess)
        }
        var observed = VolumeObservation(state: volume.files.state(in: record))
        if isInUse { observed.lockedBy = "its agent is still executing an order" }
        return observed
    }

    /// Must precede a start, which rotates the log that explains an exit.
    func collectExits() async {
        for exit in await runtime.takeExits(of: identity.member).map(blamingMemoryLimit) {
            logger.info("the member \(exit.cause)")
            state.withLock { state in
                state.exits = Array(state.exits.suffix(Self.keptExits - 1))
                state.exits.append(exit)
                state.exitCount += 1
                state.lastCause = exit.cause
            }
        }
    }

    /// On cgroup v1 the kernel kills only the member, so the kubelet reports nothing.
    private func blamingMemoryLimit(_ exit: MemberExit) -> MemberExit {
        guard exit.cause == .signal(9), let before = state.withLock({ $0.earlierMemoryKills }),
            let now = memoryKills, now > before
        else { return exit }
        let cause = ExitCause.outOfMemory("killed at its container's memory limit")
        return MemberExit(cause: cause, at: exit.at, ranFor: exit.ranFor, witnessed: exit.witnessed)
    }

    /// How many processes of this container the kernel has killed for memory; nil if unknown.
    private var memoryKills: Int? {
        ["memory.events", "memory/memory.oom_control"].lazy.compactMap { [volume] file -> Int? in
            let bytes = try? volume.disk.read("/sys/fs/cgroup/\(file)", maxSize: 4 << 10)
            let words = String(decoding: bytes ?? [], as: UTF8.self).split { $0.isWhitespace }
            return words.drop { $0 != "oom_kill" }.dropFirst().first.flatMap { Int($0) }
        }.first
    }

    // MARK: - Starting and stopping

    /// The caller holds `ledger`.
    func launch(_ arguments: [String], as initial: InitialState) throws(OperatorError) -> String {
        let files = volume.files
        var command = identity.listeningOnWildcard(arguments)
        command += ["--data-dir=\(files.data)", "--initial-cluster-state=\(initial.rawValue)"]
        command += volume.prepareRevocationList(arguments: arguments)
        let kills = memoryKills
        let id = try processes.start(binary, command, data: files.data, log: files.log)
        let servesTLS = arguments.contains { $0.hasPrefix("--cert-file=") }
        state.withLock { state in
            state.lastCause = nil
            state.unreadyUntil = nil
            state.servesTLS = servesTLS
            state.earlierMemoryKills = kills
        }
        logger.info("started the member as process \(id)")
        return "process \(id)"
    }

    /// Restarts the member while no operator is in contact, but only if the last command was a
    /// start in this Pod and the data is intact. Never bootstraps a cluster.
    package func restartIfUnattended() async throws(OperatorError) {
        guard !isRunning, isRestartDue else { return }
        try await etcd?.check(with: programs)
        await collectExits()
        try ledger.withLock { ledger throws(OperatorError) in try restart(ledger.start) }
    }

    /// Negative once operators have been silent for long enough.
    var timeUntilUnattended: Duration {
        let lastContact: Duration = state.withLock { $0.lastContact }
        return lastContact + Self.contactTimeout - clocks.monotonicNow()
    }

    private var isRestartDue: Bool {
        let now = clocks.monotonicNow()
        let known = state.withLock { $0 }
        if known.isBusy || known.isShuttingDown { return false }
        if let cause = known.lastCause, cause.saysDataIsLost || cause.saysItWasRemoved {
            return false
        }
        if let last = known.lastAutoRestart, now - last < Self.restartInterval { return false }
        return now - known.lastContact >= Self.contactTimeout
    }

    private func restart(_ start: CommandLedger.Start?) throws(OperatorError) {
        guard let start, start.podUID == identity.podUID, isRestartDue else { return }
        let now = clocks.monotonicNow()
        state.withLock { $0.lastAutoRestart = now }
        let path = volume.files.copyPath
        guard let copy = try StateFile.load(AgentRecord.Stored.self, at: path, on: volume.disk),
            volume.state(in: copy.record) == .intact
        else { return }
        logger.warning("restarting the member, because no operator is in contact")
        _ = try launch(start.arguments, as: .existing)
    }

    /// False if the readiness probe must fail, whatever the member would respond.
    package var wantsClients: Bool {
        if let until = state.withLock({ $0.unreadyUntil }), clocks.monotonicNow() < until {
            return false
        }
        return isRunning && !processes.isStopping(volume.files.data)
    }

    func leaveService(for duration: Duration) {
        let until = clocks.monotonicNow() + duration
        state.withLock { $0.unreadyUntil = until }
    }

    /// Starts no more members, and sends SIGTERM once the nodes have had time to take the
    /// terminating Pod out of its Services. The kubelet enforces the grace period.
    ///
    /// - Returns: False if it must be called again.
    package func shutDown() throws(OperatorError) -> Bool {
        let now = clocks.monotonicNow()
        let since = state.withLock { state -> Duration in
            let since = state.shuttingDownSince ?? now
            state.shuttingDownSince = since
            return since
        }
        if isRunning, now - since < serviceRoutingDelay { return false }
        try ledger.withLock { _ throws(OperatorError) in
            _ = try processes.stop(volume.files.data, patience: .seconds(3600))
        }
        return true
    }
}
