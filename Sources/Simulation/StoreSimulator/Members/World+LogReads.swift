import DiskIO
import EtcdProto
import Member
import Raft
import SeededRandom
import SimulationKit
import Storage
import StorageDoubles

// Simulates `MemberLoop+LogReads`, and checks what a member keeps of its log.
extension World {
    static let logMemoryChecker = "the log in memory is bounded"
    static let logReadChecker = "the WAL has the whole log"
    static let joinChecker = "one snapshot is enough to join"

    func readLog(_ read: WALReader.Read, on index: Int) {
        let delay = logReadGenerator.below(options.syncDelay.upperBound * 1_000 + 1)
        stage.plan(for: index, in: delay) { [unowned self] in finishLogRead(read, on: index) }
    }

    private func finishLogRead(_ read: WALReader.Read, on index: Int) {
        let machine = machines[index]
        guard let member = machine.member, !machine.isReopening else { return }
        if machine.disk.isCrashed { return endProcess(index, "power loss") }
        let reader = WALReader(on: machine.disk, directory: Machine.logDirectory)
        let result = Result { () throws(WALError) in try reader.perform(read) }
        let first = read.request.first
        stage.count(.logRead)
        stage.note(.write, index, read.request.peer.rawValue, first.rawValue) {
            "reads entries from \(first) for member \(read.request.peer)"
        }
        // The member would hide a failure by sending a snapshot.
        if case .failure(let error) = result, member.logTerm(at: first - 1) != nil,
            !options.bugs.contains(.answersBeforeSync)
        {
            stage.report(Self.logReadChecker, "\(machine.name): \(error)")
        }
        member.finishLogRead(read, result)
        wake(index)
    }

    func measureFreeSpace(_ index: Int) {
        let machine = machines[index]
        let free = (try? machine.disk.freeSpace("/")) ?? 0
        if free < 1 << 40 { machine.wasShortOfSpace = true }
        machine.member?.noteFreeSpace(free)
    }

    /// Call after a backend commit. The member counts in steps, and cannot split an entry.
    func checkLogMemory(of member: Member, _ name: String) {
        let sizes = member.cachedEntries.map { $0.data.count }
        let bytes = sizes.reduce(0, +)
        guard bytes - (sizes.max() ?? 0) > 2 * options.logMemoryBytes else { return }
        stage.report(Self.logMemoryChecker, "\(name) holds \(bytes) bytes of applied entries")
    }

    /// Call when a snapshot is accepted. However much was written during its transfer, a sender
    /// that still leads must have the entries that follow it.
    func checkLogContinues(after transfer: SimulatedTransfer) {
        let (machine, sender) = (machines[transfer.from], transfer.sender)
        guard machine.member === sender, !machine.wasShortOfSpace, sender.isLeader,
            sender.term == transfer.message.term, transfers.contains(where: { $0 === transfer }),
            sender.membership.member(machines[transfer.to].id) != nil,
            let index = transfer.message.snapshot?.index, sender.logTerm(at: index) == nil
        else { return }
        stage.report(
            Self.joinChecker,
            "\(machine.name) dropped the entries after its snapshot at \(index) during the transfer"
        )
    }
}
