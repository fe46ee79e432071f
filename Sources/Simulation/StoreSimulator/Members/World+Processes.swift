import DiskIO
import EtcdProto
import Keyspace
import Member
import Raft
import SeededRandom
import SimulationKit
import Storage
package import StorageDoubles

// MARK: - Starting and stopping
extension World {
    /// Starts the process of a machine; throws when the member refuses to start.
    package func start(_ index: Int, isReopening: Bool = false) throws {
        let machine = machines[index]
        stage.nextRun(of: index)
        pendingTurns[index] = false
        let taken = machine.taken
        try machine.start(at: now)
        guard let member = machine.member else { return }
        reference.follow(member.keyspace.leaseRules)
        machine.revisionAtStart = history.revisions.seen
        stage.count(.start)
        stage.note(.start, index, member.appliedIndex.rawValue) {
            "starts, applied index \(member.appliedIndex), last index \(machine.durable.lastIndex)"
        }
        report(appliedOnce.started(index, machine.name, at: member.appliedIndex))
        appliedOnce.persisted(index, upTo: member.appliedIndex)
        if let taken, member.appliedIndex == taken {
            stage.count(isReopening ? .snapshotOpened : .snapshotRecovered)
        }
        checkStart(member, index)
        planTick(index, in: stage.generator.below(options.tick * 1_000) + 1)
        openWatches(member, index)
        planBackend(index)
        wake(index)
        for other in machines.indices where other != index { connect(index, other) }
        memberStarted?(index)
    }

    package func startAll() throws {
        for index in machines.indices where !isRunning(index) && !machines[index].isGone {
            try start(index)
        }
    }

    package func isRunning(_ index: Int) -> Bool {
        machines[index].member != nil
    }

    /// Restarts a process after a fault. A disk error makes it exit again, and rejecting a
    /// corrupted WAL is correct. Any other failure to start is a violation.
    func restart(_ index: Int) {
        bringUp(index, isReopening: false)
    }

    func bringUp(_ index: Int, isReopening: Bool) {
        guard !isRunning(index), !machines[index].isGone else { return }
        do {
            try start(index, isReopening: isReopening)
        } catch StartError.log(.disk), StartError.disk, is DiskError {
            endProcess(index, "disk error during startup")
        } catch StartError.backend(let error) where error.kind != .corrupted {
            endProcess(index, "backend error during startup")
        } catch let damage as UndetectedCorruption {
            stage.report("damaged logs are noticed", "\(machines[index].name): \(damage)")
        } catch {
            if machines[index].isRotten {
                stage.note(.fault, index, 1) { "cannot start with its corrupted WAL: \(error)" }
                stage.count(.lostMember)
                machines[index].isGone = true
                endWatches(index, isSilent: false)
                machines[index].crash(.everything, seed: 0)
            } else {
                stage.report("members start again", "\(machines[index].name): \(error)")
            }
        }
    }

    /// Kills the process (`.everything`) or cuts the machine's power.
    package func crash(_ index: Int, tear: MemoryDisk.TornWriteMode = .everything) {
        abortTransfer(transfersOf: index, isSilent: tear != .everything)
        stage.nextRun(of: index)
        machines[index].crash(tear, seed: stage.generator.next())
        let mode = MemoryDisk.TornWriteMode.allCases.firstIndex(of: tear) ?? 0
        stage.note(.end, index, UInt64(mode)) {
            tear == .everything ? "is killed" : "loses power (unsynced data kept: \(tear))"
        }
        history.processEnded(index)
        endWatches(index, isSilent: tear != .everything)
        for other in machines.indices where other != index {
            machines[other].member?.peerDisconnected(machines[index].id)
            // Only a machine that still runs can refuse a connection.
            if tear == .everything { redial(index, from: other) { !$0.isRunning(index) } }
        }
    }

    /// Makes the process exit because of a disk error.
    func endProcess(_ index: Int, _ why: String) {
        let isPowerLost = machines[index].disk.isCrashed
        stage.note(.fault, index, 2) { "exits: \(why)" }
        crash(index, tear: isPowerLost ? .sectors : .everything)
        processEnded?(index)
    }

    package func removeMachine(_ index: Int) {
        crash(index)
        machines[index].isGone = true
    }
}

// MARK: - Turns
extension World {
    private func planTick(_ index: Int, in delay: Int) {
        machines[index].tickDue = stage.now + delay
        stage.plan(for: index, in: delay, isTick: true) { [unowned self] in tick(index) }
    }

    private func tick(_ index: Int) {
        let machine = machines[index]
        guard let member = machine.member else { return }
        stage.note(.tick, index) { "tick" }
        let period = tickPeriod(index)
        let delay = stage.now - machine.tickDue
        var missed = delay > period ? delay / period : 0
        if machine.countsPast { missed += stage.now / period }
        machine.countsPast = false
        let counted = member.counters
        if !machine.isReopening { member.tick(missed: missed) }
        stage.count(
            .slowLeaderMoved,
            by: member.counters.slowDiskTransfers - counted.slowDiskTransfers
        )
        stage.count(.clientsSentAway, by: member.counters.timesBehind - counted.timesBehind)
        wake(index)
        planTick(index, in: period)
    }

    private func tickPeriod(_ index: Int) -> Int {
        stage.duration(options.tick * 1_000, on: index)
    }

    /// Reports overdue ticks to a member, as `MemberLoop` does.
    func noticeLateness(_ index: Int) {
        if options.bugs.contains(.alwaysLate) {
            machines[index].member?.noticeLateness(ticks: 1_000_000)
        }
        let delay = stage.now - machines[index].tickDue
        guard delay > 0 else { return }
        machines[index].member?.noticeLateness(ticks: delay / tickPeriod(index) + 1)
    }

    private func planBackend(_ index: Int) {
        let period = stage.duration(options.backendInterval * 1_000, on: index)
        stage.plan(for: index, in: period) { [unowned self] in
            machines[index].isBackendDue = true
            wake(index)
            planBackend(index)
        }
    }

    /// Schedules a turn for a member, after the other events at the current time.
    package func wake(_ index: Int) {
        guard isRunning(index), !machines[index].isReopening, !pendingTurns[index] else { return }
        pendingTurns[index] = true
        stage.plan(for: index, in: 0) { [unowned self] in
            pendingTurns[index] = false
            turn(index)
        }
    }

    private func turn(_ index: Int) {
        let machine = machines[index]
        guard let member = machine.member, !machine.isReopening else { return }
        let before = member.appliedIndex
        noticeLateness(index)
        let counted = member.counters
        updatePageCache(index)
        let turn = member.turn(backendDue: machine.isBackendDue)
        let counters = member.counters
        stage.count(.proposalHeld, by: counters.proposalHolds - counted.proposalHolds)
        stage.count(.proposalStranded, by: counters.strandedProposals - counted.strandedProposals)
        if let lost = turn.lostUpTo {
            stage.report(
                "no invariant breaks",
                "\(machine.name) acknowledged index \(lost) and lost it"
            )
        }
        machine.isBackendDue = false
        check(member, index, appliedBefore: before)
        report(reference.check(turn.changes, of: machine.name))
        report(writeLog.check(turn.loggedWrites, of: machine.name, reference))
        publish(turn, member, index)
        if let log = turn.log {
            stage.note(.write, index, log.number, UInt64(log.batch.entries.count)) {
                "writes \(log.batch)"
            }
            leases.appended(log.batch.entries, on: index, at: stage.now)
            if let first = log.batch.entries.first {
                let previous = member.logTerm(at: first.index - 1)
                report(matching.note(log.batch.entries, after: previous, by: machine.name))
            }
            machine.enqueue(log.number, log.batch)
            if options.bugs.contains(.answersBeforeSync) {
                member.logged(log.number)
                wake(index)
            }
        }
        if let release = turn.releaseLogBefore {
            stage.count(.logCut)
            machine.queue.append(.release(before: release))
        }
        for message in turn.messages { send(message, from: index) }
        if turn.changes.contains(where: { $0.count > 1 }) {
            // A server sends these while it publishes a large revision.
            for message in member.extraHeartbeats { send(message, from: index) }
        }
        if turn.mustReopen { return reopen(index) }
        for message in turn.snapshots {
            sendSnapshot(message, from: index)
            if !isRunning(index) { return }
        }
        for read in turn.logReads { readLog(read, on: index) }
        if let prefetch = turn.prefetch {
            run(prefetch, on: index) { [unowned self] member, done in
                member.finishPrefetch(done)
                wake(index)
            }
        }
        if turn.needsFreeSpace { measureFreeSpace(index) }
        if let batch = turn.backend {
            if batch.operationCount == 0 { stage.count(.committedForUpkeep) }
            afterDisk(options.backendDelay, index) { [unowned self] in commit(batch, on: index) }
        }
        if turn.becameReady { readyMembers.append(index) }
        if turn.removedSelf {
            removedMembers.append(machine.id)
            memberRemoved?(index)
        }
        if turn.hasMore { wake(index) }
        write(index)
    }
}

// MARK: - Disks
extension World {
    /// Starts writing the queued batches, unless a sync is in progress.
    private func write(_ index: Int) {
        let machine = machines[index]
        while !machine.isWriting, machine.hasWork, isRunning(index), !machine.isReopening {
            do {
                switch try machine.beginWriting() {
                case .nothing:
                    return
                case .done(let number):
                    logged(number, index)
                case .needsSync:
                    afterDisk(options.syncDelay, index) { [unowned self] in
                        sync(index)
                        write(index)
                    }
                }
            } catch {
                return endProcess(index, "\(error)")
            }
        }
    }

    /// Finishes a disk access after its delay, and not during a stall.
    private func afterDisk(_ delay: ClosedRange<Int>, _ index: Int, _ finish: @escaping () -> Void)
    {
        let isStalled = stage.isDiskStalled(index)
        let micros = isStalled ? 50_000 : stage.diskDelay(delay.micros, on: index)
        stage.plan(for: index, in: micros) { [unowned self] in
            if stage.isDiskStalled(index) { afterDisk(delay, index, finish) } else { finish() }
        }
    }

    private func sync(_ index: Int) {
        do {
            guard let number = try machines[index].sync() else { return }
            // Stands in for the thread that prepares the next WAL segment.
            if stage.generator.chance(0.2) { machines[index].wal?.prepareSpare() }
            if machines[index].disk.isCrashed { return endProcess(index, "power loss") }
            let end = machines[index].durable.lastIndex
            stage.note(.sync, index, number, end.rawValue) {
                "synced batch \(number), last index \(end)"
            }
            logged(number, index)
        } catch {
            endProcess(index, "\(error)")
        }
    }

    private func logged(_ number: UInt64, _ index: Int) {
        if !options.bugs.contains(.answersBeforeSync), !machines[index].isReopening {
            machines[index].member?.logged(number)
        }
        wake(index)
    }

    private func commit(_ batch: WriteBatch, on index: Int) {
        let machine = machines[index]
        guard let member = machine.member, let backend = machine.backend else { return }
        if let applied = batch.consistentIndex {
            report(
                DurabilityChecker.check(
                    committing: applied,
                    toBackendOf: machine.name,
                    machine.durable
                )
            )
        }
        do {
            try backend.commit(batch)
        } catch {
            return endProcess(index, "\(error)")
        }
        stage.note(.commit, index, batch.number) { "committed backend batch \(batch.number)" }
        if let applied = batch.consistentIndex { appliedOnce.persisted(index, upTo: applied) }
        if !machine.isReopening {
            member.committed(batch.number)
            checkLogMemory(of: member, machine.name)
        }
        wake(index)
    }
}

extension WriteBatch {
    /// The index of the last entry applied in this batch, if any.
    fileprivate var consistentIndex: LogIndex? {
        for write in writes.reversed() where write.key == MetaKey.consistentIndex {
            guard let value = write.value else { continue }
            return LogIndex(rawValue: value.reduce(0) { $0 << 8 | UInt64($1) })
        }
        return nil
    }
}

extension ClosedRange<Int> {
    /// Milliseconds as microseconds.
    var micros: ClosedRange<Int> { (lowerBound * 1_000)...(upperBound * 1_000) }
}
