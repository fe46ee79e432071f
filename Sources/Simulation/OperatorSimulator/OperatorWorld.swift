import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Logging
import MachineOperator
import ProcessesAndFiles
import Rules
import SeededRandom
import SimulationKit
import StorageDoubles

/// A simulated machine that runs the real operator (planner, observer, executor and state files) on
/// a disk that can lose power, with simulated members and processes.
final class OperatorWorld: @unchecked Sendable {  // because one thread drives the world
    let stage: SimulationScheduler
    let options: OperatorOptions
    let taskExecutor: DeterministicExecutor
    /// Set if this machine is one of several that share backup stores.
    unowned var site: Site?
    private(set) var disk = MemoryDisk()
    var processes: [SimulatedProcess] = []
    /// The operator's process; nil while there is none.
    private(set) var run: OperatorRun?
    private var runs = 0
    /// Processes started by the operator, other than members.
    private var helpers: [OperatorRun] = []
    var lastProcess: Int32 = 100
    private var lastRecord = DecodedFileCache<ClusterRecord>()
    private var lastStatus = DecodedFileCache<ClusterStatus>()
    private var isRestartDue = false
    lazy var checker = OperatorChecker(self)

    // Injected faults.
    /// A directory whose contents are hidden from the operator and new processes.
    var hiddenFolder: String?
    var unreadableFolder: String?
    var isFull = false
    var lacksCertificates = false
    lazy var absentData = AbsentData(self)
    lazy var rotation = SimulatedRotation(self)
    /// Data directories of members that the operator cannot reach.
    var deaf: Set<String> = []
    /// Data directories of members that their peers cannot reach.
    var cutOff: Set<String> = []
    /// Data directories of members that report the opposite of their real health.
    var lies: Set<String> = []
    var lockout: Lockout?
    /// The process that the last plan advised to stop.
    private(set) var advisedStop: Int32?
    /// The ID of the cluster whose recovery the last plan asked to approve.
    private(set) var advisedRecovery: String?
    /// Ports in use by unrelated processes.
    var strangePorts: Set<Int> = []
    var addresses = MachineAddresses()
    var clientPorts = ClientPortChecker()
    /// The number of upcoming seeds that `Fault.lostSeed` affects.
    var doomedSeeds = 0
    var lostQuestions = 0
    var lostAnswers = 0
    /// The range of response latencies, in microseconds.
    var delays = 1_000...20_000
    var wallOffset: Duration = .zero
    /// The number of members removed by someone other than the operator.
    var removedByOthers = 0
    /// The IDs of the members removed by someone other than the operator.
    var removedByHand: Set<UInt64> = []
    /// The arguments of externally started members, by data directory. They are kept running until
    /// they leave the cluster.
    var guests: [String: [String]] = [:]
    /// Unmanaged voters, added from outside the operator.
    var visitors: [AddedVoter] = []
    var visitorCount = 0
    /// The most recent arguments of each member, by name.
    var launches: [String: [String]] = [:]

    // State that the members report.
    var alarms: [Alarm] = []
    var sizes: [String: Int64] = [:]
    var isCompacted = false
    /// The bytes in use while the history is long.
    var longHistory: Int64?
    /// The revision of the last compaction, by cluster ID.
    var compactRevisions: [UInt64: Int64] = [:]
    /// Free space is just below the members' reserve, until trash is purged.
    var isShort = false
    /// Every password that a member has been sent.
    let passwords = PasswordAliases()
    static let usualSize: Int64 = 20 << 20
    static let sizeWithLongHistory: Int64 = 5 << 30
    static let sizeNearQuota: Int64 = 7 << 30
    static let sizeOfLargeLearner: Int64 = 8 << 30

    // Declared resources.
    private(set) var spec: [UInt8]?
    private var specChangedAt = 0
    /// The files of declared users, by path.
    private var userSpecs: [String: (content: [UInt8], changedAt: Int)] = [:]
    /// Whether any spec has set `deletionPolicy: Delete`.
    private(set) var mayGo = false
    /// How long the cluster has had no spec.
    var absence: Duration { spec == nil ? .microseconds(stage.now - specChangedAt) : .zero }
    /// Whether the spec is absent, or was so recently that the operator may not have seen it
    /// return.
    var isUndeclared: Bool {
        spec == nil || undeclaredUntil.map { stage.now - $0 < 60_000_000 } ?? false
    }
    private var undeclaredUntil: Int?
    static let specFile = "/specs/world.yaml"

    let name: ClusterName
    let root: String
    var membersFolder: String { root + "/members" }
    var trash: String { membersFolder + "/trash" }

    init(
        _ stage: SimulationScheduler,
        _ taskExecutor: DeterministicExecutor,
        _ options: OperatorOptions,
        cluster: String = "world"
    ) {
        name = ClusterName(namespace: "default", name: cluster)
        root = "/state/clusters/\(name)"
        self.stage = stage
        self.taskExecutor = taskExecutor
        self.options = options
        for folder in DeclaredSettings.allDisks { try? disk.createDirectory(folder) }
    }

    // MARK: - Time

    func delay() async {
        await sleep(responseDelay())
    }

    func responseDelay() -> Int { stage.generator.within(delays) }

    // MARK: - The operator

    func startOperator() {
        guard run == nil, site?.isDestroyed != true else { return }
        runs += 1
        let next = OperatorRun(number: runs)
        note(.start, "operator \(runs) starts")
        if site?.lacksUserFile == true { stage.count(.operatorStartedWithoutUserFile) }
        do throws(OperatorError) {
            try begin(next)
        } catch {
            note(.end, "operator \(runs) fails to start: \(error)")
            next.die()
            if run === next { run = nil }
            if isRestartDue { return }
            isRestartDue = true
            stage.plan(in: 5_000_000) { [unowned self] in
                isRestartDue = false
                startOperator()
            }
        }
    }

    private func stateDirectory(of run: OperatorRun) throws(OperatorError) -> StateDirectory {
        let mounts = MountTable(fstab: "", mountinfo: "")
        return try StateDirectory(creating: "/state", mounts: mounts, on: SimulatedDisk(self, run))
    }

    private func begin(_ next: OperatorRun) throws(OperatorError) {
        run = next
        let directory = try stateDirectory(of: next)
        next.lock = try directory.lock(as: Int32(next.number))
        let (catalog, records) = try directory.remembered(at: monotonic(stage.now))
        next.catalog = catalog
        let ports = Ports(
            records: records,
            check: { [unowned self] address, port in portCheck(address, port) },
            holder: { _ in "somebody" },
            ephemeral: 32_768...60_999
        )
        let (told, progress) = AsyncStream<Progress>.makeStream()
        next.progress = progress
        _ = Task(executorPreference: taskExecutor) { [self] in
            for await word in told { count(word) }
        }
        next.worker = makeWorker(next, directory, ports, progress)
        _ = Task(executorPreference: taskExecutor) { [self] in
            let host = host(of: next)
            while !next.isDead, let worker = next.worker {
                lookAtSpecs(next)
                next.disruptions = 0
                let wait = await JobHost.$current.withValue(host) { await worker.reconcile() }
                if next.isDead { break }
                if await worker.isFinished {
                    // Mirrors `LocalOperator`.
                    next.catalog.forget(name)
                    next.worker = makeWorker(next, directory, ports, progress)
                }
                let micros = Int(wait / .microseconds(1))
                await next.sleep(next.catalog.isSettling ? min(micros, 600_000) : micros, on: stage)
            }
        }
    }

    private func makeWorker(
        _ next: OperatorRun,
        _ directory: StateDirectory,
        _ ports: Ports,
        _ progress: AsyncStream<Progress>.Continuation
    ) -> ClusterWorker {
        let runtime = SimulatedRuntime(self, next)
        let members = SimulatedMembers(self, next)
        let tools = tools(on: SimulatedDisk(self, next))
        let cluster = directory.cluster(name)
        next.cluster = cluster
        var uids = stage.seed.generator(for: 1_000 + UInt64(next.number))
        let firstUID = uids.next()
        return LocalWorker(
            cluster,
            trash: "/state/trash",
            catalog: { next.catalog },
            processes: runtime,
            members: members,
            programs: tools,
            tools: tools,
            ports: ports,
            adoptionBlocker: { _ in nil },
            backupWork: SimulatedBackups(world: self, cluster: cluster, parent: Int32(next.number)),
            userRequests: site == nil ? nil : members,
            certificates: SimulatedCertificates(self),
            // A killed operator's reconcile runs on without effect, so its plan is not checked.
            planner: { [unowned self] seen in next.isDead ? Rules.plan(seen) : decide(seen) },
            clocks: clocks,
            newUID: { [unowned self] in
                String(firstUID &+ UInt64(stage.now), radix: 16)
            },
            background: { [taskExecutor] body in
                _ = Task(executorPreference: taskExecutor) {
                    await body()
                    next.ring()
                }
            },
            progress: progress,
            logger: Self.silence
        ).worker
    }

    func startHelper() -> OperatorRun {
        let helper = OperatorRun(number: -2)
        helpers.append(helper)
        return helper
    }

    func endHelper(_ helper: OperatorRun) {
        helpers.removeAll { $0 === helper }
    }

    private static let silence = Logger(label: "world") { _ in SwiftLogNoOpLogHandler() }

    /// Counts the steps that the operator reports as completed, rather than those it planned.
    private func count(_ word: Progress) {
        guard case .event(let event) = word, event.type == .normal,
            let occasion = CoverageCounter(rawValue: "step" + event.reason)
        else { return }
        stage.count(occasion)
    }

    private func decide(_ seen: Observation) -> Plan {
        if options.mistake == .clearsLeftovers, seen.record == .absent { clearLeftovers() }
        if options.mistake == .putsAwayEarly { trashEarly(seen) }
        let seen = isFull ? seen.withInventedBackup : seen
        var plan = Rules.plan(seen)
        if let mistake = options.mistake {
            let facts = plan.facts
            plan = mistake.plan(seen)
            plan.facts = facts
        }
        if site?.bug == .ignoresDivergence { plan.keepTimeline(seen) }
        // The fake backup has no store to run jobs on.
        if site == nil { plan.jobs.removeAll { $0.kind != .fetching } }
        advisedStop = plan.advisedStop
        advisedRecovery = plan.advisedRecovery
        site?.decides(plan, seen)
        checker.decides(plan, seen)
        checker.checkExit(plan, seen)
        checkClientPorts(plan, seen)
        if !plan.steps.isEmpty {
            let steps = plan.steps.map { "\($0)" }.joined(separator: ", ")
            note(.ask, "\(steps): \(plan.reason)")
        }
        return plan
    }

    /// The injected bug `putsAwayEarly`: trashes a member before its peers know of its removal.
    private func trashEarly(_ seen: Observation) {
        guard let run, case .read(let record) = seen.record else { return }
        for member in seen.members
        where !member.isRunning && record.member(member.name)?.departure != nil {
            let folder = "\(membersFolder)/\(member.name)"
            try? SimulatedDisk(self, run).rename(folder, to: "\(trash)/early-\(stage.now)")
        }
    }

    /// The injected bug `clearsLeftovers`: kills all members and moves their data aside.
    private func clearLeftovers() {
        for process in processes { end(process, .signal(9)) }
        try? disk.rename(membersFolder, to: "\(root)/cleared-\(stage.now)")
    }

    func operatorDies(_ how: String) {
        guard let run else { return }
        note(.end, "operator \(run.number) is killed \(how)")
        run.die()
        self.run = nil
        checker.forgetsJoiners()
    }

    /// Checks that a second operator on the same state directory fails to start. Returns false if
    /// no first operator is running.
    func tryAnotherOperator() -> Bool {
        guard run != nil else { return false }
        do throws(OperatorError) {
            try stateDirectory(of: OperatorRun(number: -1)).lock(as: 99).release()
            stage.report(
                OperatorChecker.sharing,
                "a second operator acquired the state directory lock"
            )
        } catch {
            note(.answer, "a second operator fails to start: \(error)")
        }
        return true
    }

    /// Stops everything, so that no task is left waiting.
    func close() {
        operatorDies("at the end of the run")
        for process in processes { end(process, .signal(9)) }
        taskExecutor.close()
    }

    func order(_ command: ClusterCommand) {
        guard let worker = run?.worker else { return }
        note(.ask, "`\(command.rawValue)` is requested")
        let run = run
        let order = checker.asks(command)
        _ = Task(executorPreference: taskExecutor) { [self] in
            do throws(OperatorError) {
                try await worker.perform(command)
                note(.answer, "`\(command.rawValue)` completed")
                checker.answers(order)
            } catch {
                note(.answer, "`\(command.rawValue)` failed: \(error)")
            }
        }
        run?.ring()
    }

    /// Unlike `order`, this promises the checker nothing about the desired state.
    func requestReplacement(of id: EtcdMemberID) -> Bool {
        guard let worker = run?.worker else { return false }
        _ = Task(executorPreference: taskExecutor) { [self] in
            do throws(OperatorError) {
                try await worker.perform(.replace(id))
                note(.answer, "member \(id) was removed on request")
            } catch {
                note(.answer, "the replacement of member \(id) failed: \(error)")
            }
        }
        run?.ring()
        return true
    }

    /// The current cluster record, regardless of whether the operator can read it.
    var record: ClusterRecord? {
        lastRecord.value(in: try? disk.read(root + "/cluster.json")) { bytes in
            bytes.flatMap { run?.cluster?.known($0) } ?? (try? directory?.record())
        }
    }

    /// The status that the operator wrote last.
    var status: ClusterStatus? {
        lastStatus.value(in: try? disk.read(root + "/status.json")) { _ in
            try? directory?.status()
        }
    }

    var directory: ClusterDirectory? {
        try? StateDirectory(existing: "/state", on: disk).cluster(name)
    }

    /// Whether the next request is lost in transit.
    var losesQuestion: Bool {
        guard lostQuestions > 0 else { return false }
        lostQuestions -= 1
        return true
    }

    /// Whether the next response is lost after its request has taken effect.
    var losesAnswer: Bool {
        guard lostAnswers > 0 else { return false }
        lostAnswers -= 1
        return true
    }

    // MARK: - Specs

    func declare(_ text: String?) {
        if text == nil, spec == nil { return }
        note(.fault, "the spec is \(text == nil ? "removed" : "written")")
        if spec == nil { undeclaredUntil = stage.now }
        spec = text.map { Array($0.utf8) }
        if spec == nil { checker.undeclares() }
        specChangedAt = stage.now
        if text?.contains("deletionPolicy: Delete") == true { mayGo = true }
        run?.ring()
    }

    func declare(user: String, _ text: String?) {
        note(.fault, "user \(user) is \(text == nil ? "removed" : "written")")
        userSpecs["/specs/\(user).yaml"] = text.map { (Array($0.utf8), stage.now) }
        run?.ring()
    }

    func lacksFile(ofUser user: String) -> Bool { userSpecs["/specs/\(user).yaml"] == nil }

    private func lookAtSpecs(_ run: OperatorRun) {
        let age = Duration.microseconds(stage.now - specChangedAt)
        var readings = userSpecs.mapValues { file in
            SpecCatalog.FileReadResult.content(
                file.content,
                age: .microseconds(stage.now - file.changedAt)
            )
        }
        readings[Self.specFile] = spec.map { .content($0, age: age) }
        run.catalog.look(
            readings,
            in: ["/specs": FileIdentity(device: 1, inode: 1)],
            unreadable: [:],
            at: monotonic(stage.now)
        )
    }

    // MARK: - The disk

    func isHidden(_ path: String) -> Bool {
        hiddenFolder.map { path == $0 || path.hasPrefix($0 + "/") } ?? false
    }

    func isUnreadable(_ path: String) -> Bool {
        unreadableFolder.map { path == $0 || path.hasPrefix($0 + "/") } ?? false
    }

    /// Simulates a power loss: any part of the unsynced data may survive.
    func losePower() {
        operatorDies("by a power loss")
        for helper in helpers { helper.die() }
        for process in processes { end(process, .signal(9)) }
        disk = disk.afterPowerLoss(&stage.generator)
    }

    /// Cuts the power and replaces the disk with an earlier copy.
    func revert(to copy: MemoryDisk) {
        losePower()
        disk = copy
        clientPorts = ClientPortChecker()
        checker = OperatorChecker(self)
        guard let record, !record.activity.isStandby,
            let cluster = UInt64(record.clusterID, radix: 16)
        else { return }
        for log in record.members.compactMap(self.log) {
            checker.begins(log.memberID, of: cluster, asOneOf: record.members.count)
        }
    }
}
