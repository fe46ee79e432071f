package import AgentProtocol
import BackupJobs
import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
package import Logging
package import ProcessesAndFiles
import Synchronization

/// Runs a cluster's backup jobs on the work volume, on the operator's commands. Its methods may
/// block on the volume.
package final class WorkAgent: Sendable {
    private struct State: Sendable {
        /// When an operator last called, the agent started, or it resumed the delta log.
        var lastActivity: Duration
        /// Nil until an operator has sent a record to this process.
        var mounts: WorkMounts?
        /// Why the jobs' record is out of date.
        var saveFailure: OperatorError?
        /// The directories that were created on claims.
        var createdDirectories: Set<String> = []
        /// Why optional PVCs were unavailable to the last job.
        var claimFailures: [OperatorError] = []
    }

    /// How long without operator contact before the agent resumes the delta log on its own.
    private static let contactTimeout = Duration.seconds(30)

    let identity: AgentIdentity
    let logger: Logger
    let transfer: SnapshotTransfer
    private let volume: WorkVolume
    private let work: any BackupWork
    private let jobs: WorkJobs
    private let clocks: Clocks
    /// Held while a request is admitted, and while the record or a Secret's copy is written.
    private let ledger: Mutex<CommandLedger>
    /// Held while the received snapshot is used, which can take minutes.
    private let receiving = Mutex(())
    /// Never held during I/O.
    private let state: Mutex<State>

    package init(
        _ identity: AgentIdentity,
        volume root: StateDirectory,
        work: any BackupWork,
        clocks: Clocks,
        logger: Logger
    ) {
        self.identity = identity
        self.work = work
        self.clocks = clocks
        self.logger = logger
        volume = WorkVolume(directory: root.cluster(identity.cluster))
        transfer = SnapshotTransfer(disk: root.disk)
        jobs = WorkJobs(logger: logger)
        ledger = Mutex(CommandLedger(volume: root.root, disk: root.disk, logger: logger))
        state = Mutex(State(lastActivity: clocks.monotonicNow()))
    }

    // MARK: - Requests

    package func observe(_ request: AgentRequest.ObserveWork) throws(OperatorError) -> WorkReport {
        let mounts = WorkMounts(request.record.accepted.spec)
        try ledger.withLock { ledger throws(OperatorError) in
            try accept(request.recipient, uid: request.record.uid)
            try admit(epoch: request.epoch, &ledger)
            store(request, mounts)
        }
        // Results are read before the files, so that a report with a result has its effects.
        var report = jobs.report()
        let spread = ScheduleSpread(offset: request.record.scheduleOffset)
        try volume.describe(mounts.localSpec.backup, spread: spread, in: &report)
        do throws(OperatorError) {
            let failures = try prepareJobs() + state.withLock { $0.claimFailures }
            report.backups?.warnings += failures.map(\.description)
        } catch {
            report.problem = error.description
            report.backups?.problem = error.problem
        }
        return report
    }

    package func execute(
        _ request: AgentRequest.ExecuteWork
    ) async throws(OperatorError) -> AgentCommandResult {
        try ledger.withLock { ledger throws(OperatorError) in
            try accept(request.recipient, uid: request.uid)
            try admit(epoch: request.serial.epoch, &ledger)
            // Jobs are started concurrently, so their commands may arrive out of order.
            if case .startJob = request.order { return }
            try ledger.admit(request.serial)
        }
        var result = AgentCommandResult()
        switch request.order {
        case .startJob(let job):
            guard state.withLock({ $0.mounts != nil }) else {
                throw OperatorError(.refused, "\(identity.member) has not received the record yet")
            }
            result.job = try start(job)
        case .cancelFetch:
            await work.cancelFetch()
        case .dropFetchedSnapshot:
            try await work.dropFetchedSnapshot()
        case .readSnapshot(let path, let offset):
            result = try volume.snapshots.readChunk(of: volume.fetchedPath(path), at: offset)
        case .writeSnapshot(let chunk, let offset):
            try receiving.withLock { _ throws(OperatorError) in
                try volume.snapshots.writeSnapshot(chunk, at: offset)
            }
        case .transfer(let order):
            result = try receiving.withLock { _ throws(OperatorError) in
                let target = volume.snapshots.receivedPath
                return try transfer.execute(order, target: target, locate: volume.fetchedPath)
            }
        case .keepSafetyBackup(let record, let sha256):
            try receiving.withLock { _ throws(OperatorError) in
                try volume.keepSafetyBackup(of: record, sha256: sha256)
            }
        }
        return result
    }

    /// Throws if a request is for another agent or another cluster.
    private func accept(_ recipient: AgentRequest.Recipient, uid: String) throws(OperatorError) {
        try identity.check(recipient)
        try identity.checkVolume(ownedBy: volume.record?.uid, isOf: uid)
        let now = clocks.monotonicNow()
        state.withLock { $0.lastActivity = now }
    }

    private func admit(epoch: UInt64, _ ledger: inout CommandLedger) throws(OperatorError) {
        if epoch != ledger.newest?.epoch {
            try ledger.admit(MemberCommand.Serial(epoch: epoch, sequence: 0))
        }
        // Continue on failure: on a full volume, only commands and jobs can free space.
        logFailure("cannot save the epoch") { () throws(OperatorError) in try ledger.saveEpoch() }
    }

    /// Failures do not fail the request: the report matters most when the volume is full.
    private func store(_ request: AgentRequest.ObserveWork, _ mounts: WorkMounts) {
        var failure: OperatorError?
        do throws(OperatorError) {
            if let site = request.site { try volume.directory.save(site: site) }
            if let credentials = request.credentials {
                try MemoryFiles(directory: volume.directory).store(credentials)
            }
            try volume.save(request.record, spec: mounts.localSpec)
        } catch {
            failure = error
        }
        state.withLock { state in
            state.mounts = mounts
            state.saveFailure = failure
        }
        logFailure("cannot save the declared backups") { () throws(OperatorError) in
            try volume.directory.save(keptRequests: request.keptRequests)
        }
        logFailure("cannot save the delta log's missed times") { () throws(OperatorError) in
            if let pause = request.pause { try volume.directory.save(pause) }
        }
        logFailure("cannot save the status") { () throws(OperatorError) in
            try volume.save(request.status, requests: request.requests)
        }
    }

    private func logFailure(_ what: String, of body: () throws(OperatorError) -> Void) {
        do throws(OperatorError) {
            try body()
        } catch {
            logger.warning("\(what)", metadata: ["error": "\(error)"])
        }
    }

    // MARK: - Jobs

    /// Updates the copies of the Secrets. Throws if a job would lack one that it needs, have no
    /// store, or read a stale record.
    ///
    /// - Returns: The errors that make one of two backup stores unusable.
    @discardableResult
    private func prepareJobs() throws(OperatorError) -> [OperatorError] {
        try ledger.withLock { _ throws(OperatorError) -> [OperatorError] in
            let known = state.withLock { $0 }
            if let failure = known.saveFailure { throw failure }
            var failures: [String: OperatorError] = [:]
            for copy in known.mounts?.copies ?? [] {
                do throws(OperatorError) {
                    try copy.update(on: volume.directory.disk)
                } catch {
                    guard copy.isOptional else { throw error }
                    failures[copy.field] = error
                }
            }
            // A job that still reads a promoted standby's source reports the missing file itself.
            let stores: [ClusterSpec.StoreSlot] = [.primary, .secondary]
            let unusable: [OperatorError] = stores.compactMap { failures[$0.path] }
            if unusable.count == stores.count { throw unusable[0] }
            return unusable
        }
    }

    private func start(_ job: BackgroundJob) throws(OperatorError) -> WorkReport.Job {
        try prepareJobs()
        return try jobs.start(job) { await self.run(job) }
    }

    private func run(_ job: BackgroundJob) async -> OperatorError? {
        do throws(OperatorError) {
            try createStoreDirectory()
            try await work.run(job)
            return nil
        } catch {
            return error
        }
    }

    /// A directory store creates only the last component of its path. The PVC's volume may hang, so
    /// no request touches it.
    private func createStoreDirectory() throws(OperatorError) {
        let known = state.withLock { $0 }
        var failures: [OperatorError] = []
        for claim in known.mounts?.claims ?? [] {
            // An optional claim is touched only until this succeeds, so that a volume that hangs
            // later does not keep jobs from starting.
            for directory in claim.directories
            where !claim.isOptional || !known.createdDirectories.contains(directory) {
                do throws(OperatorError) {
                    try createDirectory(directory, on: claim)
                    state.withLock { _ = $0.createdDirectories.insert(directory) }
                } catch {
                    guard claim.isOptional else { throw error }
                    failures.append(error)
                }
            }
        }
        state.withLock { $0.claimFailures = failures }
    }

    private func createDirectory(_ path: String, on claim: WorkMounts.Claim) throws(OperatorError) {
        guard volume.directory.isDirectory(claim.mountPath) else {
            let what = "PersistentVolumeClaim \(claim.name) is not mounted in \(identity.member)"
            throw OperatorError(.store, what)
        }
        try volume.directory.createDirectory(path)
    }

    func requestLastFlush(_ isWanted: Bool) {
        logFailure("cannot signal the delta log") { () throws(OperatorError) in
            try volume.directory.backups.requestLastFlush(isWanted)
        }
    }

    /// A job is running that the Pod's termination should wait for.
    var isSavingLastWrites: Bool { jobs.isRunning(.following) || jobs.isRunning(.announcing) }

    /// While no operator is in contact, follows rotated Secrets and restarts the delta log, which
    /// exits when no member serves for a few seconds.
    package func resumeIfUnattended() throws(OperatorError) {
        let now = clocks.monotonicNow()
        let isDue = state.withLock { state -> Bool in
            guard now - state.lastActivity >= Self.contactTimeout else { return false }
            state.lastActivity = now
            return true
        }
        guard isDue else { return }
        try prepareJobs()
        if volume.canResumeDeltaLog() { _ = try start(.writeDeltaLog) }
    }
}
