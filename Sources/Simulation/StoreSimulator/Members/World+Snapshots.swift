import DiskIO
import EtcdProto
import Keyspace
import Member
import Raft
import SeededRandom
import SimulationKit
import StorageDoubles

// Simulates `MemberLoop+Snapshots`, `SnapshotTransfer` and `SnapshotReceiver`. The connection
// behaves like TCP: lost data is resent, and it breaks after a long silence or when either process
// exits, which each side notices separately.

// MARK: - Sending
extension World {
    /// The idle timeout of a connection, in microseconds.
    private static let idleTimeout = 5_000_000

    /// Starts a snapshot transfer to a follower that needs compacted entries.
    func sendSnapshot(_ message: Message, from index: Int) {
        guard let member = machines[index].member else { return }
        stage.count(.snapshotOrdered)
        stage.note(.snapshot, index, message.to.rawValue) {
            "needs to send a snapshot to member \(message.to)"
        }
        let peer = MemberID(rawValue: message.to.rawValue)
        guard let to = machines.firstIndex(where: { $0.id == peer }),
            let view = try? machines[index].backend?.openView()
        else {
            member.snapshotSent(to: peer, failed: true)
            return wake(index)
        }
        let transfer = SimulatedTransfer(message, from: index, to: to, member)
        transfers.append(transfer)
        guard reaches(.ordered, index) else { return }
        let delay = stage.diskDelay(options.backendDelay.micros, on: index)
        stage.plan(for: index, in: delay) { [unowned self] in seal(transfer, view) }
    }

    /// Copies the rows into a file.
    private func seal(_ transfer: SimulatedTransfer, _ view: any BackendView) {
        guard transfer.isSending else { return }
        let machine = machines[transfer.from]
        let isForgetful = options.bugs.contains(.forgetsConfState)
        let rows = isForgetful ? StaleConfStateView(view, remembering: founders) : view
        defer { view.close() }
        do {
            let file = try machine.createSpoolFile()
            transfer.file = file
            let summary = try SnapshotFile.write(rows, to: file)
            let members = try Membership(restoring: rows).v2Store
            transfer.message.snapshot = summary.snapshot(data: members)
            transfer.size = summary.size
            report(
                applied.compareHash(
                    of: transfer.sender.keyspace,
                    at: summary.revision,
                    machine.name
                )
            )
        } catch {
            stage.note(.snapshot, transfer.from) { "cannot write a snapshot: \(error)" }
            return tell(transfer, hasFailed: true)
        }
        stage.count(.snapshotSent)
        stage.note(
            .snapshot,
            transfer.from,
            UInt64(transfer.to),
            transfer.message.snapshot?.index.rawValue ?? 0
        ) { "sends \(machines[transfer.to].name) \(transfer.message.summary)" }
        transfer.progress = .sending
        guard reaches(.sealed, transfer.from) else { return }
        sendPiece(transfer)
    }

    private func sendPiece(_ transfer: SimulatedTransfer) {
        guard transfer.isSending, reaches(.sending, transfer.from) else { return }
        let arrival = networkDelay(transfer.from, transfer.to)
        guard stage.network.areConnected(transfer.from, transfer.to) else {
            return abortTransfer(transfer, after: Self.idleTimeout)
        }
        guard let arrival else {
            if stage.generator.chance(0.2) {
                return abortTransfer(transfer, after: Self.idleTimeout)
            }
            return stage.planArrival(at: transfer.from, in: 200_000) { [unowned self] in
                sendPiece(transfer)
            }
        }
        let offset = transfer.offset
        guard let bytes = try? transfer.file?.read(at: offset, count: options.pieceBytes) else {
            return abortTransfer(transfer, after: 0)
        }
        transfer.offset += Int64(bytes.count)
        let slowness = options.transferTime * 1_000 * bytes.count / max(1, Int(transfer.size))
        stage.planArrival(at: transfer.to, in: arrival + slowness) { [unowned self] in
            receive(bytes, at: offset, transfer)
        }
    }

    /// Reports the transfer's result to the sender.
    private func tell(_ transfer: SimulatedTransfer, hasFailed: Bool) {
        transfer.progress = .over
        transfers.removeAll { $0 === transfer }
        let machine = machines[transfer.from]
        guard machine.member === transfer.sender else { return }
        if let file = transfer.file { machine.discard(file) }
        stage.note(.snapshot, transfer.from, UInt64(transfer.to), hasFailed ? 1 : 0) {
            "learns that its snapshot transfer \(hasFailed ? "failed" : "succeeded")"
        }
        transfer.sender.snapshotSent(to: machines[transfer.to].id, failed: hasFailed)
        wake(transfer.from)
    }

    // MARK: Broken connections

    /// Breaks the transfers of a process that exits. Its peers notice at once after a kill, but
    /// only by timeout after a power loss (`isSilent`).
    func abortTransfer(transfersOf index: Int, isSilent: Bool) {
        for transfer in transfers where transfer.from == index || transfer.to == index {
            switch transfer.progress {
            // Unaffected: not connected yet, or the receiver already has the whole file.
            case .sealing where transfer.from != index, .loading where transfer.to != index: break
            case .over: break
            default: abortTransfer(transfer, after: isSilent ? Self.idleTimeout : 1_000)
            }
        }
    }

    private func abortTransfer(_ transfer: SimulatedTransfer, after delay: Int) {
        if case .sealing = transfer.progress {} else { stage.count(.snapshotCutOff) }
        transfer.progress = .over
        stage.note(.snapshot, transfer.to) {
            "loses the snapshot connection at byte \(transfer.offset) of \(transfer.size)"
        }
        stage.planArrival(at: transfer.to, in: delay) { [unowned self] in release(transfer) }
        stage.planArrival(at: transfer.from, in: delay) { [unowned self] in
            tell(transfer, hasFailed: true)
        }
    }
}

// MARK: - Receiving
extension World {
    private func receive(_ bytes: [UInt8], at offset: Int64, _ transfer: SimulatedTransfer) {
        guard transfer.isSending else { return }
        let machine = machines[transfer.to]
        guard let member = machine.member, !machine.isReopening,
            offset == 0 || machine.receiving === transfer
        else { return abortTransfer(transfer, after: 1_000) }
        if offset == 0 {
            let sender = machines[transfer.from].id
            guard machine.receiving == nil, machine.taken == nil,
                !member.membership.isRemoved(sender), let file = try? machine.createSpoolFile()
            else {
                stage.count(.snapshotRefused)
                return answer(transfer, isTaken: false)
            }
            machine.receiving = transfer
            transfer.received = file
            do {
                transfer.message = try Message(decoding: transfer.message.encoded())
            } catch {
                return stage.report("messages survive the wire", "\(error)")
            }
            if !member.isNews(transfer.message) { transfer.progress = .wasting(isTaken: true) }
        }
        if case .sending = transfer.progress {
            do {
                try transfer.received?.write(bytes, at: offset)
            } catch {
                transfer.progress = .wasting(isTaken: false)
            }
        }
        guard reaches(.receiving, transfer.to) else { return }
        if transfer.offset < transfer.size {
            stage.planArrival(at: transfer.from, in: 500) { [unowned self] in
                sendPiece(transfer)
            }
        } else {
            finish(transfer)
        }
    }

    /// Handles a transfer whose last byte has arrived.
    private func finish(_ transfer: SimulatedTransfer) {
        if case .wasting(let isTaken) = transfer.progress {
            stage.count(isTaken ? .snapshotUnwanted : .snapshotRefused)
            return answer(transfer, isTaken: isTaken)
        }
        transfer.progress = .loading
        guard reaches(.received, transfer.to) else { return }
        let delay = stage.diskDelay(options.backendDelay.micros, on: transfer.to)
        stage.plan(for: transfer.to, in: delay) { [unowned self] in load(transfer) }
    }

    private func load(_ transfer: SimulatedTransfer) {
        let machine = machines[transfer.to]
        guard let file = transfer.received, let snapshot = transfer.message.snapshot else { return }
        do {
            try machine.store.prepare(file, as: snapshot)
        } catch {
            if machine.disk.isCrashed { return endProcess(transfer.to, "power loss") }
            stage.note(.snapshot, transfer.to) { "cannot load a snapshot: \(error)" }
            stage.count(.snapshotRefused)
            return answer(transfer, isTaken: false)
        }
        guard reaches(.loaded, transfer.to) else { return }
        let delay = stage.generator.below(5_000)
        stage.plan(for: transfer.to, in: delay) { [unowned self] in install(transfer) }
    }

    /// Offers the snapshot to Raft, now that its rows are durable.
    private func install(_ transfer: SimulatedTransfer) {
        let machine = machines[transfer.to]
        guard let member = machine.member, !machine.isReopening else { return }
        let isTaken = member.install(transfer.message)
        stage.note(.snapshot, transfer.to, isTaken ? 1 : 0) {
            "\(isTaken ? "accepts" : "ignores") \(transfer.message.summary)"
        }
        if isTaken {
            stage.count(.snapshotTaken)
            machine.taken = transfer.message.snapshot?.index
            checkLogContinues(after: transfer)
        } else {
            stage.count(.snapshotUnwanted)
            do {
                try machine.store.discard()
            } catch {
                return endProcess(transfer.to, "\(error)")
            }
        }
        answer(transfer, isTaken: true)
        wake(transfer.to)
        _ = reaches(.taken, transfer.to)
    }

    private func answer(_ transfer: SimulatedTransfer, isTaken: Bool) {
        release(transfer)
        transfer.progress = .over
        let arrival = networkDelay(transfer.to, transfer.from)
        stage.planArrival(at: transfer.from, in: arrival ?? Self.idleTimeout) { [unowned self] in
            tell(transfer, hasFailed: arrival == nil || !isTaken)
        }
    }

    /// Frees the receiver for another transfer.
    private func release(_ transfer: SimulatedTransfer) {
        let machine = machines[transfer.to]
        guard machine.receiving === transfer else { return }
        machine.receiving = nil
        if let file = transfer.received { machine.discard(file) }
    }

    // MARK: Reopening

    /// Closes the member and reopens it from disk, to install a snapshot.
    func reopen(_ index: Int) {
        let machine = machines[index]
        machine.member?.abandon()
        machine.isReopening = true
        // The rows and the marker are durable, so the member must restart at this index.
        if let taken = machine.taken { appliedOnce.persisted(index, upTo: taken) }
        guard reaches(.marked, index) else { return }
        let delay = stage.diskDelay(options.syncDelay.micros, on: index)
        stage.plan(for: index, in: delay) { [unowned self] in
            machine.member?.abandon()
            do {
                try machine.finishWriting()
            } catch {
                // Unwritten batches were never acknowledged, so losing them is safe.
                if machine.disk.isCrashed { return endProcess(index, "power loss") }
            }
            guard reaches(.closed, index) else { return }
            abortTransfer(transfersOf: index, isSilent: false)
            history.processEnded(index)
            let taken = machine.taken
            machine.close()
            bringUp(index, isReopening: true)
            guard let member = machine.member else { return }
            if let taken, member.appliedIndex != taken {
                stage.report(
                    "a snapshot that was taken is there",
                    "\(machine.name) accepted a snapshot at index \(taken), but reopened at index"
                        + " \(member.appliedIndex)"
                )
            }
            _ = reaches(.opened, index)
        }
    }
}

// MARK: - Faults during a transfer
extension World {
    /// Arms a fault for a random step of a later snapshot transfer.
    func armTransferFault(_ generator: inout Generator) -> Bool {
        let step = generator.pick(TransferFault.TransferStep.allCases)
        let pieces = generator.below(8)
        let effects: [TransferFault.FaultEffect] = [
            .crash(generator.pick(MemoryDisk.TornWriteMode.allCases)),
            .powerLossInSync(generator.below(6)),
            .failedSync(generator.below(6)),
            .fullDisk(Int64(generator.below(60_000))),
        ]
        let isImpatient = generator.chance(0.3)
        let effect = effects[generator.pick([0, 0, 1, 1, 2, 3])]
        guard transferFault == nil || isImpatient else { return false }
        let isPiece = step == .sending || step == .receiving
        transferFault = TransferFault(
            step: step,
            count: isPiece ? pieces : 0,
            effect: effect
        )
        return false
    }

    /// Reports that a machine reached this step. Returns false if a fault crashed it there.
    func reaches(_ step: TransferFault.TransferStep, _ index: Int) -> Bool {
        guard transferFault?.step == step, let effect = transferFault?.effect else { return true }
        if let count = transferFault?.count, count > 0 {
            transferFault?.count = count - 1
            return true
        }
        transferFault = nil
        stage.faultCounts[.snapshotCrash] += 1
        stage.note(.fault, index, 40) { "gets fault \(effect) at snapshot stage \(step)" }
        let disk = machines[index].disk
        switch effect {
        case .crash(let tear):
            crash(index, tear: tear)
            processEnded?(index)
            return false
        case .powerLossInSync(let count): disk.failPower(afterSyncs: count)
        case .failedSync(let count): disk.failSync(after: count)
        case .fullDisk(let bytes):
            machines[index].limitSpace(toMore: bytes)
            stage.plan(in: 3_000_000) { [unowned self] in machines[index].freeSpace() }
        }
        return true
    }

    /// Raft's group when the cluster was founded.
    var founders: ConfState {
        ConfState(voters: machines.prefix(options.members).map(\.id.node).sorted())
    }
}
