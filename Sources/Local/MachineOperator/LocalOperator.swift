import Adapters
import BackupJobs
import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
import HostAdapters
import Libc
package import Logging
import NIOCore
import NIOPosix
import OperatorMetrics
package import ProcessesAndFiles
import Synchronization

/// The operator on one machine. It keeps the clusters that the spec files declare running. When it
/// exits, the members keep serving unless `stopOnExit` is set.
package final class LocalOperator: Sendable {
    /// Progress reports for a terminal. The oldest are dropped if nothing reads them.
    package let progress: AsyncStream<Progress>
    package let directory: StateDirectory

    private let configuration: OperatorConfiguration
    private let lock: StateLock
    private let logger: Logger
    private let report: AsyncStream<Progress>.Continuation
    private let events: FileEvents
    private let runtime: LocalRuntime
    private let programs: MemberProgram
    private let ports: Ports
    private let specs: SpecWatcher
    private let adopted: Int
    private let fleet = Fleet()
    private let ballast: Ballast
    private let workers = Mutex<[ClusterName: LocalWorker]>([:])
    private let specsChanged = WakeSignal()

    /// Locks the state directory, loads its records and reattaches running members. No cluster is
    /// changed before `run`.
    package init(_ configuration: OperatorConfiguration, logger: Logger) throws(OperatorError) {
        self.configuration = configuration
        self.logger = logger
        try LocalOperator.check(configuration)
        let place = configuration.stateDirectory
        Ballast(path: absolutePath(place) + "/ballast", on: FileDisk()).deleteIfDiskIsFull()
        directory = try StateDirectory(
            creating: place,
            withParents: place == OperatorConfiguration.defaultStateDirectory
        )
        lock = try directory.lock()
        ballast = Ballast(path: directory.root + "/ballast", on: directory.disk)
        (progress, report) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1024))
        events = try FileEvents()
        runtime = LocalRuntime(root: directory.root, events: events)
        adopted = try runtime.adopt(ifOlderThan: .zero)
        programs = MemberProgram(
            folder: directory.root + "/bin",
            embedded: configuration.memberBinary,
            on: directory.disk,
            events: events
        )
        let (catalog, records) = try directory.remembered(at: monotonicNow())
        // An operator that died in `endExternalLogs` left a request that would end every writer.
        for record in records where record.isExternal {
            do throws(OperatorError) {
                try directory.cluster(record.cluster).backups.requestLastFlush(false)
            } catch {
                logger.error("\(error)", metadata: ["cluster": "\(record.cluster)"])
            }
        }
        ports = Ports(records: records)
        specs = try SpecWatcher(
            paths: configuration.specPaths,
            catalog: catalog,
            events: events,
            disk: directory.disk
        )
    }

    /// Rejects a missing spec path only if there are no clusters yet, when it must be a typo.
    /// Later, the spec may have been removed, and existing clusters keep running without it (safety
    /// rule 10, no implicit deletion).
    private static func check(_ configuration: OperatorConfiguration) throws(OperatorError) {
        // A state directory that cannot be opened counts as having no clusters.
        let known = try? StateDirectory(existing: configuration.stateDirectory).clusters()
        guard known?.isEmpty ?? true else { return }
        guard !configuration.specPaths.isEmpty else {
            throw OperatorError(
                .usage,
                "no spec given, and the state directory has no clusters",
                at: configuration.stateDirectory,
                remedy: "pass a spec file or a directory of spec files"
            )
        }
        for path in configuration.specPaths where realPath(path) == nil {
            throw OperatorError(.notFound, "no such file or directory", at: path)
        }
    }

    /// Runs until the task is cancelled.
    package func run() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        report.yield(
            .started(
                stateDirectory: directory.root,
                isNew: directory.isNew,
                adopted: adopted
            )
        )
        let socket = ControlSocket.path(for: directory.root)
        try lock.publish(socket: socket)
        let control = ControlServer(
            path: socket,
            group: group,
            perform: { [self] name, command throws(OperatorError) in
                try await perform(command, on: name)
            },
            report: { [self] name in await currentReport(afterReconciling: name) },
            logger: logger
        )
        // Not a child task, because the workers must outlast the cancellation to stop the members.
        let ended = Latch()
        let service = Task {
            defer { ended.open() }
            try await serve(control, group)
        }
        await ended.wait()
        let running = runningMembers.count
        let names = workers.withLock { $0.keys.sorted() }
        if configuration.stopOnExit { await Task { await stopClusters() }.value }
        service.cancel()
        let result = await service.result
        if configuration.stopOnExit { await Task { await stopRemainingMembers() }.value }
        if configuration.stopOnExit { await Task { await endExternalLogs(of: names) }.value }
        let left = runningMembers.count
        let stopped = configuration.stopOnExit ? max(0, running - left) : 0
        report.yield(.leaving(running: left, stopped: stopped))
        try await group.shutdownGracefully()
        lock.release()
        report.finish()
        try result.get()
    }

    private func serve(_ control: ControlServer, _ group: MultiThreadedEventLoopGroup) async throws
    {
        // Before any worker can emit an event.
        let start = wallNow()
        do {
            try await withThrowingTaskGroup(of: Void.self) { tasks in
                tasks.addTask { await LocalOperator.runOnOwnThread { await self.specs.run() } }
                tasks.addTask { await self.routeExits() }
                tasks.addTask { try await control.run() }
                tasks.addTask { await self.supervise(group) }
                tasks.addTask { await self.watchWorkers() }
                tasks.addTask { await LocalOperator.runOnOwnThread { await self.writeHeartbeat() } }
                if let address = configuration.metricsAddress {
                    tasks.addTask { await self.serveMetrics(at: address, since: start) }
                }
                try await tasks.waitForAll()
            }
        } catch is CancellationError {
            logger.debug("cancelled")
        }
    }

    private func serveMetrics(at address: MetricsAddress, since start: Timestamp) async {
        let board: StatusPageState? =
            configuration.servesStatusPage ? StatusPageState(eventsSince: start) : nil
        let server = MetricsServer(address: address, logger: logger, board: board) {
            () throws(OperatorError) -> String in
            try self.directory.metrics(self.currentReport(), logger: self.logger)
        }
        await withDiscardingTaskGroup { tasks in
            tasks.addTask { await server.run() }
            guard let board else { return }
            await LocalOperator.runOnOwnThread {
                await board.follow(self.directory, logger: self.logger) { self.currentReport() }
            }
        }
    }

    private var runningMembers: [String] {
        runtime.directoriesInUse(below: directory.root + "/clusters")
    }

    /// The limit is for a hung disk. A planned stop has shorter limits of its own.
    private func stopClusters() async {
        let all = workers.withLock { $0.values.map(\.worker) }
        let stopped = Latch()
        Task {
            await withDiscardingTaskGroup { tasks in
                for worker in all { tasks.addTask { await worker.stopForExit() } }
            }
            stopped.open()
        }
        _ = await stopped.wait(atMost: .seconds(70))
    }

    /// Signals the members that no worker could stop, as when their record is unreadable.
    private func stopRemainingMembers() async {
        let data = runningMembers
        guard !data.isEmpty else { return }
        logger.error(
            "cannot complete the planned stop, so the last writes may not be backed up",
            metadata: ["members": "\(data.joined(separator: ", "))"]
        )
        do {
            try await runtime.stopAll(data, patience: .seconds(10))
        } catch {
            logger.error("cannot stop the members", metadata: ["error": "\(error)"])
        }
    }

    /// The delta log of an external etcd has no members whose stop would end it.
    private func endExternalLogs(of names: [ClusterName]) async {
        for name in names {
            let cluster = directory.cluster(name)
            do throws(OperatorError) {
                guard try cluster.record()?.isExternal == true else { continue }
                try await cluster.backups.endDeltaLog(within: .seconds(30))
            } catch {
                logger.error("\(error)", metadata: ["cluster": "\(name)"])
            }
        }
    }

    /// Triggers a cluster's worker when one of its processes exits.
    private func routeExits() async {
        for await data in runtime.exits {
            let all = workers.withLock { $0 }
            for (name, local) in all where data.hasPrefix(directory.cluster(name).path + "/") {
                local.worker.trigger()
            }
        }
    }

    /// Runs a worker for each cluster that is declared or has a record.
    private func supervise(_ group: MultiThreadedEventLoopGroup) async {
        // Two scans accept every file that has not just changed, so that no cluster's spec looks
        // missing at startup. If they hang, continue with the specs that were accepted earlier.
        let hasScanned = Latch()
        Task {
            await BlockingTaskExecutor.run { for _ in 0..<2 { _ = self.specs.look() } }
            hasScanned.open()
        }
        if await !hasScanned.wait(atMost: .seconds(5)), !Task.isCancelled {
            logger.warning("cannot read the spec files yet; check for a hung disk")
        }
        await withDiscardingTaskGroup { tasks in
            var reported: Set<String> = []
            reportSpecProblems(&reported)
            startWorkers(group, &tasks)
            tasks.addTask { await LocalOperator.runOnOwnThread { await self.logRejections() } }
            for await _ in specs.changes {
                specsChanged.ring()
                reportSpecProblems(&reported)
                startWorkers(group, &tasks)
            }
        }
    }

    /// Reports stuck workers, since a worker that is blocked on a hung disk cannot report that
    /// itself.
    private func watchWorkers() async {
        while !Task.isCancelled {
            // Cancellation only ends the sleep early.
            try? await Task.sleep(for: .seconds(10))
            let all = workers.withLock { Array($0.values) }
            for worker in all.map(\.worker) where worker.isStuck {
                // Use a separate thread, because the status may be on the hung disk.
                Task { await BlockingTaskExecutor.run { await worker.reportIfStuck() } }
            }
        }
    }

    /// Reads only memory, so a full or hung disk cannot delay it.
    private func currentReport() -> OperatorReport {
        let all = workers.withLock { Array($0.values) }.sorted { $0.worker.name < $1.worker.name }
        let refused = all.compactMap { $0.rejection }
        let catalog = specs.current
        return OperatorReport(
            unsaved: all.compactMap { $0.worker.unsavedStatus },
            rejections: catalog.rejections + refused,
            specs: WatchedSpecs(paths: configuration.specPaths.map(absolutePath), catalog: catalog)
        )
    }

    private func currentReport(afterReconciling name: ClusterName?) async -> OperatorReport {
        if let name, let worker = workers.withLock({ $0[name]?.worker }) { await worker.refresh() }
        return currentReport()
    }

    /// Also runs periodically, to retry failed writes and to pick up the workers' rejections.
    private func logRejections() async {
        var log = RejectionLog(directory)
        while !Task.isCancelled {
            do throws(OperatorError) {
                try log.update(currentReport().rejections, at: wallNow())
            } catch {
                logger.error("cannot record rejected specs", metadata: ["error": "\(error)"])
            }
            await specsChanged.wait(atMost: .seconds(10))
        }
    }

    private func reportSpecProblems(_ reported: inout Set<String>) {
        let problems = specs.current.problems
        for problem in problems where !reported.contains(problem) {
            report.yield(.specProblem(problem))
            logger.warning("spec rejected", metadata: ["problem": "\(problem)"])
        }
        let notes = specs.current.notes
        for note in notes where !reported.contains(note) { report.yield(.specNote(note)) }
        reported = Set(problems + notes)
    }

    private func startWorkers(
        _ group: MultiThreadedEventLoopGroup,
        _ tasks: inout DiscardingTaskGroup
    ) {
        // A deleted cluster leaves both under this lock, so it never gets a new worker.
        let (clusters, running) = workers.withLock { (specs.current.clusters, $0) }
        for declared in clusters {
            let name = declared.cluster.name
            if let worker = running[name]?.worker {
                worker.trigger()
                continue
            }
            let local = makeWorker(name, group)
            workers.withLock { $0[name] = local }
            tasks.addTask { [self] in
                await LocalOperator.runOnOwnThread { await local.worker.run() }
                workers.withLock { all in
                    all[name] = nil
                    // A canceled task means that the operator is exiting. Otherwise the cluster
                    // was deleted.
                    if !Task.isCancelled { specs.forget(name) }
                }
            }
        }
    }

    /// Runs `body` on its own thread. After a cancellation, waits at most 10 s for it, so that a
    /// hung disk cannot keep the operator from exiting and the next one from starting.
    private static func runOnOwnThread(_ body: @escaping @Sendable () async -> Void) async {
        let ended = Latch()
        let work = Task {
            await BlockingTaskExecutor.run(body)
            ended.open()
        }
        await withTaskCancellationHandler {
            await ended.wait()
        } onCancel: {
            work.cancel()
        }
        guard Task.isCancelled else { return }
        _ = await Task { await ended.wait(atMost: .seconds(10)) }.value
    }

    private func makeWorker(_ name: ClusterName, _ group: MultiThreadedEventLoopGroup)
        -> LocalWorker
    {
        let cluster = directory.cluster(name)
        let members = EtcdMembers(group: group, access: cluster.access, checksWrites: true)
        return LocalWorker(
            cluster,
            trash: directory.root + "/trash",
            catalog: { [specs] in specs.current },
            processes: runtime,
            members: members,
            programs: programs,
            tools: MemberTools(events: events, programs: programs, disk: directory.disk),
            ports: ports,
            ballast: ballast,
            backupWork: BackupProcess(
                cluster: cluster,
                stateDirectory: directory.root,
                memberBinary: programs.embeddedPath,
                events: events
            ),
            userRequests: EtcdAuth(members),
            fleet: fleet,
            progress: report,
            logger: logger
        )
    }

    /// Returns a warning for the user.
    private func perform(_ command: ClusterCommand, on name: ClusterName)
        async throws(OperatorError) -> String?
    {
        guard let worker = workers.withLock({ $0[name]?.worker }) else {
            throw OperatorError(.notFound, "cluster \(name) not found")
        }
        // A hung worker never responds, and must not delay the operator's shutdown.
        let answered = Latch()
        let answer = Task { () -> Result<Void, OperatorError> in
            defer { answered.open() }
            // Whether a cluster may be deleted depends on files that may have just been edited.
            if command == .delete { await self.specs.catchUp() }
            do throws(OperatorError) {
                return .success(try await worker.perform(command))
            } catch {
                return .failure(error)
            }
        }
        await answered.wait()
        guard answered.isOpen else { throw OperatorError(.control, "the operator is stopping") }
        try await answer.value.get()
        return command == .down || command == .delete ? await worker.stopWarning : nil
    }

    /// Rewrites the heartbeat file, whose modification time shows other processes that the operator
    /// is alive.
    private func writeHeartbeat() async {
        while !Task.isCancelled {
            do throws(OperatorError) {
                try directory.writeHeartbeat()
            } catch {
                // The operator then looks hung, which is nearly true if it cannot write its state.
                logger.debug("cannot write the heartbeat", metadata: ["error": "\(error)"])
            }
            // Cancellation only ends the sleep early.
            try? await Task.sleep(for: StateDirectory.heartbeatInterval)
        }
    }
}
