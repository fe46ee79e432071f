import Adapters
package import AgentProtocol
import ClusterAPI
import ClusterModel
package import Controller
import HostAdapters
import Logging
import ProcessesAndFiles
import Synchronization

extension MemberAgent {
    package func execute(
        _ request: AgentRequest.Execute
    ) async throws(OperatorError) -> AgentCommandResult {
        try accept(request.recipient)
        // A stop must work even if the sentinel cannot be read.
        try identity.checkVolume(ownedBy: try? volume.owner(), isOf: request.uid)
        if case .start = request.order { try await etcd?.check(with: programs) }
        await collectExits()
        let finished: AgentCommandResult? = try ledger.withLock { ledger throws(OperatorError) in
            try begin(request, &ledger)
        }
        if let finished { return finished }
        defer {
            if request.order.isExclusive { state.withLock { $0.isBusy = false } }
        }
        return try await perform(request.order)
    }

    /// Admits a command, and executes a start or stop. Returns nil if `perform` must follow.
    private func begin(
        _ request: AgentRequest.Execute,
        _ ledger: inout CommandLedger
    ) throws(OperatorError) -> AgentCommandResult? {
        let order = request.order
        try ledger.admit(request.serial)
        state.withLock { $0.serial = request.serial }
        var result = AgentCommandResult()
        if case .stop(let gracePeriod) = order {
            result.process = try stop(gracePeriod: gracePeriod, &ledger)
            return result
        }
        do throws(OperatorError) {
            try ledger.saveEpoch()
        } catch {
            guard order.worksOnFullVolume else { throw error }
            logger.warning("cannot save the epoch", metadata: ["error": "\(error)"])
        }
        guard order.isExclusive else { return nil }
        if state.withLock({ $0.isBusy }) {
            switch order {
            case .clearSeed, .clearRecoveryWork:
                result.flag = false
                return result
            default:
                let what = "the agent of \(identity.member) is still executing an earlier order"
                throw OperatorError(.locked, what)
            }
        }
        if case .start(let arguments, let initial) = order {
            result.process = try start(arguments, as: initial, &ledger)
            return result
        }
        state.withLock { $0.isBusy = true }
        return nil
    }

    private func start(
        _ arguments: [String],
        as initial: InitialState,
        _ ledger: inout CommandLedger
    ) throws(OperatorError) -> String {
        if state.withLock({ $0.isShuttingDown }) {
            throw OperatorError(.refused, "cannot start \(identity.member): its Pod is terminating")
        }
        guard try volume.owner() != nil else {
            throw OperatorError(.refused, "cannot start \(identity.member): its volume is blank")
        }
        try ledger.save(CommandLedger.Start(podUID: identity.podUID, arguments: arguments))
        return try launch(arguments, as: initial)
    }

    private func stop(
        gracePeriod: Duration,
        _ ledger: inout CommandLedger
    ) throws(OperatorError) -> String? {
        var failure: OperatorError?
        do throws(OperatorError) {
            try ledger.forgetStart()
        } catch {
            failure = error
        }
        do throws(OperatorError) {
            try ledger.saveSerial()
        } catch {
            logger.warning("cannot save the stop order", metadata: ["error": "\(error)"])
        }
        let data = volume.files.data
        let process = processes.process(using: data)
        let isSignaled = try processes.stop(data, patience: gracePeriod)
        // While the start command is still saved on the volume, the operator must not rely on this
        // stop.
        if let failure { throw failure }
        guard isSignaled, case .running(let id, _) = process else { return nil }
        logger.info("signaled the member to stop")
        return "process \(id)"
    }

    private func perform(_ order: MemberCommand) async throws(OperatorError) -> AgentCommandResult {
        let member = identity.member
        var result = AgentCommandResult()
        switch order {
        case .start, .stop:
            break
        case .seed, .promoteStandby:
            return try await perform(order.current(for: member))
        case .leaveService(let duration):
            leaveService(for: duration)
        case .stamp(let record):
            try volume.initialize(for: record)
            try volumes.stamp(member, in: record, copy: record.copy())
        case .updateCopy(let record):
            guard try volume.owner() != nil, record.volumeOwner(member) != nil else { break }
            try volume.files.renew(record.copy(), uid: record.uid)
        case .markDamaged(let reason):
            try await volumes.memberData.markDamaged(member, because: reason)
        case .checkUnused:
            try await checkUnused()
        case .state(let record):
            result.state = volume.state(in: record)
        case .walEnd:
            result.walEnd = try await volumes.reader.walEnd(of: member)
        case .databaseEnd:
            try await checkUnused()
            result.databaseEnd = try await volumes.reader.databaseEnd(of: member)
        case .exportChanges(let revision):
            try await checkUnused()
            _ = try await volumes.memberData.exportChanges(of: member, after: revision)
        case .clusterVersion:
            result.version = try await volumes.memberData.clusterVersion(in: member)?.description
        case .verifyWAL(let record):
            guard let etcd else {
                throw OperatorError(.refused, "cannot start \(member): its Pod has no etcd binary")
            }
            try await volumes.verifyWAL(of: member, binary: etcd.path, in: record)
        case .checkSpaceToSalvage:
            try await volumes.replacedData.checkSpaceToSalvage(member)
        case .salvage(let readsDropped):
            try await checkUnused()
            result.salvaged = try await volumes.replacedData.salvage(member, etcd: etcd?.path)
            if result.salvaged?.dropped != nil, readsDropped != true {
                throw OperatorError(.damaged, "records of \(member) are damaged")
            }
        case .readSnapshot(let path, let offset):
            result = try volume.readChunk(of: volume.salvagedPath(path), at: offset)
        case .writeSnapshot(let chunk, let offset):
            transfer.downloaded.withLock { $0 = nil }
            try volume.writeSnapshot(chunk, at: offset)
        case .transfer(let order):
            let target = volume.receivedPath
            result = try transfer.execute(order, target: target, locate: volume.salvagedPath)
        case .buildSeed(let order, var snapshot, let sha256):
            try checkIsSeed(order.member.name, in: order.record)
            try checkReceived(is: sha256)
            try volume.initialize(for: order.record)
            snapshot.snapshot = AgentVolume.receivedSnapshot
            // The restore need not compute the checksum again.
            if transfer.downloaded.withLock({ $0?.isVerified == true }) { snapshot.hasHash = false }
            let memory = MemoryFiles(directory: volume.directory)
            defer { memory.removeRootUsers() }
            if let rootUsers = order.rootUsers { try memory.store(rootUsers: rootUsers) }
            try await volumes.seeds.seed(
                [order.member],
                from: snapshot,
                order.users,
                in: order.record,
                copy: order.record.copy()
            )
            _ = try await volumes.replacedData.clearRecoveryWork()
        case .stageStandby(var fetched, let sha256, _):
            if fetched != nil { try checkReceived(is: sha256) }
            fetched?.snapshot = AgentVolume.receivedSnapshot
            result.standby = try await volumes.seeds.stage(fetched, for: member)
            _ = try await volumes.replacedData.clearRecoveryWork()
        case .promote(let order, let promotion):
            let memory = MemoryFiles(directory: volume.directory)
            defer { memory.removeRootUsers() }
            if let rootUsers = order.rootUsers { try memory.store(rootUsers: rootUsers) }
            let data = try await volumes.seeds.promote(
                order.member,
                by: promotion,
                order.users,
                in: order.record,
                copy: order.record.copy()
            )
            (result.leases, result.accounts) = (data.leases, data.accounts)
        case .installStandby(let point, let sha256, let record):
            try checkIsSeed(member, in: record)
            try checkReceived(is: sha256)
            try volume.initialize(for: record)
            try volumes.stamp(member, in: record, copy: record.copy())
            try volumes.seeds.install(volume.receivedPath, as: point, for: member)
        case .clearSeed(let record):
            try checkIsSeed(member, in: record)
            result.flag = try await volumes.seeds.clearSeed(member)
        case .clearRecoveryWork:
            result.flag = try await volumes.replacedData.clearRecoveryWork()
        case .retire(let record):
            guard record.volumeIntent.retirement?.members.contains(member) == true else {
                throw OperatorError(.refused, "cannot retire \(member): no recovery replaced it")
            }
            try await checkUnused()
            guard try volume.owner() != nil else { break }
            try volumes.retire(member, of: record)
        case .replaceCertificates(let files):
            try certificateWrites.withLock { _ throws(OperatorError) in
                try volume.replaceCertificates(with: files)
            }
        }
        return result
    }

    private func checkReceived(is sha256: String?) throws(OperatorError) {
        if let known = transfer.downloaded.withLock({ $0 }), known.sha256 == sha256 { return }
        if try volume.sha256(of: volume.receivedPath) == sha256 { return }
        // Not `.damaged`, which would blame the source's data.
        throw OperatorError(.state, "the snapshot changed on its way to \(identity.member)")
    }

    private func checkUnused() async throws(OperatorError) {
        // The lock alone proves nothing if the volume was wiped under the member.
        if isRunning { throw OperatorError(.foreign, "\(identity.member) is still running") }
        try await volumes.memberData.checkUnused(identity.member)
    }

    /// Keeps the commands that build a seed from touching the data of an existing member.
    private func checkIsSeed(_ name: String, in record: some VolumeRecord) throws(OperatorError) {
        guard name == identity.member, record.volumeOwner(name) == nil else {
            throw OperatorError(.refused, "\(identity.member) is not the seed of a recovery")
        }
    }
}

extension MemberCommand {
    /// Only one exclusive command runs at a time, even if the operator has stopped waiting for it.
    fileprivate var isExclusive: Bool {
        switch self {
        case .stop, .state, .checkSpaceToSalvage, .readSnapshot: false
        case .leaveService, .replaceCertificates, .transfer(.offer), .transfer(.withdraw): false
        default: true
        }
    }

    /// Whether the command only reads or frees space, and so may run if its epoch cannot be saved.
    fileprivate var worksOnFullVolume: Bool {
        switch self {
        case .checkUnused, .walEnd, .databaseEnd, .clearSeed, .clearRecoveryWork: true
        default: !isExclusive
        }
    }
}
