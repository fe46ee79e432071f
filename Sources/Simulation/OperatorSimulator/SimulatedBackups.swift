import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles
import SeededRandom
import SimulationKit

/// Runs the real backup jobs, each in a simulated process that outlives the operator.
struct SimulatedBackups: BackupWork {
    unowned let world: OperatorWorld
    let cluster: ClusterDirectory
    /// The run of the operator that starts the jobs.
    let parent: Int32

    func run(_ job: BackgroundJob) async throws(OperatorError) {
        let process = world.startHelper()
        defer { world.endHelper(process) }
        await world.delay()
        let failure = await JobHost.$current.withValue(world.host(of: process)) {
            () -> OperatorError? in
            do throws(OperatorError) {
                try await run(job, on: SimulatedDisk(world, process))
                return nil
            } catch {
                return error
            }
        }
        guard let failure else { return }
        if world.site != nil { world.note(.end, "cannot \(job): \(failure)") }
        throw failure
    }

    private func run(_ job: BackgroundJob, on disk: SimulatedDisk) async throws(OperatorError) {
        let state = try StateDirectory(existing: "/state", on: disk)
        let cluster = state.cluster(world.name)
        let tools = world.tools(on: disk)
        let restore = RestoreJob(
            of: world.name,
            in: state,
            clocks: world.clocks,
            tools: tools,
            programs: tools,
            snapshots: SimulatedSnapshotTools(world: world, disk: disk)
        )
        switch job {
        case .take(let request):
            var order = BackupJob.BackupOptions()
            order.cause = .scheduled
            (order.isAutomatic, order.isExtra) = (!request.isScheduled, request.isExtra == true)
            if order.isExtra { world.stage.count(.extraBackupTaken) }
            _ = try await BackupJob(of: cluster, memberBinary: nil) { _ in }.run(order)
        case .checkStore:
            try await BackupJob(of: cluster, memberBinary: nil) { _ in }.checkStores()
        case .writeDeltaLog: try await DeltaJob(of: cluster, in: state, parent: parent).run()
        case .fetch(let wanted): try await restore.run(wanted)
        case .follow(let order): try await StandbyJob(order, using: restore).run()
        case .rewind(let order): try await RewindJob(of: cluster, order, memberBinary: nil).run()
        case .announce(let order): try await StopJob(of: cluster, order).run()
        case .drill: fatalError("restore drills are not simulated")
        }
    }

    /// A no-op, since a simulated fetch finishes quickly.
    func cancelFetch() async {}

    func dropFetchedSnapshot() async throws(OperatorError) { try cluster.dropPreparedRestore() }
}

extension OperatorWorld {
    /// Runs `backup create`, as a user does. Returns nil if it fails.
    func createBackup(takingOver: Bool) async -> Backup? {
        let process = startHelper()
        defer { endHelper(process) }
        let command = takingOver ? "`backup create --take-over`" : "`backup create`"
        note(.ask, "\(command) is run")
        return await JobHost.$current.withValue(host(of: process)) { () -> Backup? in
            do throws(OperatorError) {
                let state = try StateDirectory(existing: "/state", on: SimulatedDisk(self, process))
                var order = BackupJob.BackupOptions()
                order.seizes = takingOver
                let job = try BackupJob(of: state.cluster(name), memberBinary: nil) { _ in }
                return try await job.run(order)
            } catch {
                note(.answer, "\(command) failed: \(error)")
                return nil
            }
        }
    }

    /// Runs `backup create --take-over` for a stopped cluster. Returns whether it succeeded.
    func takeOverWhileStopped() async -> Bool {
        let process = startHelper()
        defer { endHelper(process) }
        note(.ask, "`backup create --take-over` is run")
        return await JobHost.$current.withValue(host(of: process)) { () -> Bool in
            do throws(OperatorError) {
                let state = try StateDirectory(existing: "/state", on: SimulatedDisk(self, process))
                let job = try BackupJob(of: state.cluster(name), memberBinary: nil) { _ in }
                try await job.takeOverWithoutBackup()
                return true
            } catch {
                note(.answer, "`backup create --take-over` failed: \(error)")
                return false
            }
        }
    }

    /// Simulated clocks, threads, stores and members for the backup jobs.
    func host(of process: OperatorRun) -> JobHost {
        var host = JobHost()
        let disk = SimulatedDisk(self, process)
        host.clocks = clocks
        host.random = { [unowned self] in UInt32(truncatingIfNeeded: stage.generator.next()) }
        host.disk = disk
        host.sleep = { [unowned self] duration, _ in
            await sleep(Int(duration / .microseconds(1)))
            if process.isDead { unsafe withUnsafeCurrentTask { unsafe $0?.cancel() } }
        }
        host.block = { _ in }
        host.offload = { [taskExecutor] work in
            _ = Task(executorPreference: taskExecutor) { work() }
        }
        host.throttles = false
        // Then a few writes are a long log.
        if stage.seed.value % 4 == 3 { host.weightOfLog = 1 << 21 }
        host.store = { [unowned self] spec in
            guard let site, let path = spec.folder else { fatalError("this world has no store") }
            return SimulatedStore(bucket: site.world.bucket(path), site: site, process: process)
        }
        host.members = { [unowned self] _ in
            let members = SimulatedMembers(self, process)
            if record?.isExternal == true, site?.bug != .writesToExternal {
                members.restrictToReads()
            }
            return members
        }
        host.snapshots = { [unowned self] _ in SimulatedSnapshotTools(world: self, disk: disk) }
        return host
    }

    func tools(on disk: SimulatedDisk) -> SimulatedTools {
        var tools = SimulatedTools(
            disk: disk,
            mistake: options.mistake,
            willRestore: { [checker] in checker.makes($0, with: $1) }
        )
        tools.restoredUsers = { [unowned self] clusterID, snapshot, member throws(OperatorError) in
            if let site { return try site.restore(snapshot, as: clusterID, member) }
            let old = snapshot.story.auth
            let new = try old.restored(for: member, on: disk, alias: aliased)
            if let new, old.isEnabled, new.users != old.users {
                stage.count(.restoredWithOtherPasswords)
            }
            return new
        }
        tools.keepsLeases = site?.bug == .keepsLeases
        tools.builtOneOfSeveral = { [unowned self] seed throws(OperatorError) in try mayLose(seed) }
        return tools
    }
}
