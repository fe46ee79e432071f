import ClusterModel
import DiskIO
import SimulationKit
import Storage
import StorageDoubles

extension OperatorWorld: MemberWorld {
    /// The member list of the replica with the highest commit index.
    var newestRoster: SimulatedMembership? {
        processes.compactMap(\.replica).filter(checker.isOfNewest)
            .max { $0.commit < $1.commit }?.roster
    }

    var lag: Double { options.lag }

    var tracePrefix: String { site.map { "site \($0.name): " } ?? "" }

    func areConnected(_ data: String, _ other: String) -> Bool {
        !cutOff.contains(data) && !cutOff.contains(other)
    }

    /// Ticks the members every 500 ms for the rest of the simulation.
    func startTicking() {
        stage.repeatEvery(500_000) { [unowned self] in
            tickMembers()
            checker.notices()
        }
    }

    /// Runs a member's startup sequence.
    func boot(_ process: SimulatedProcess) {
        let data = process.data
        // Only the member can notice a file system lost since the operator's last observation.
        if isHidden(data) { return end(process, .code(73), "no such file or directory") }
        if isUnreadable(data) { return end(process, .code(74), "input/output error") }
        if isFull { return end(process, .code(76), "no space left on device") }
        if addresses.lacksAddress(of: process.peerURL) {
            return end(process, .code(69), "bind: cannot assign requested address")
        }
        if strangePorts.contains(where: process.listens) {
            return end(process, .code(69), "bind: address already in use")
        }
        do {
            // A simulated user does not start a member on an empty directory.
            if process.parent == 0, try disk.status(Replica.folder(data)) == nil {
                return end(process, .code(1), "there is no log")
            }
            try disk.createDirectory(data + "/member")
            process.lock = try disk.lock(data + "/member/lock")
            if process.flags[DeclaredSettings.nonsense] != nil {
                let name = DeclaredSettings.nonsense
                return end(process, .code(64), "flag provided but not defined: -\(name)")
            }
            let holdsPort = processes.contains { $0.harmfulFlag == .takesPort && $0.replica != nil }
            if process.harmfulFlag == .takesPort, holdsPort {
                return end(process, .code(69), HarmfulFlag.portError)
            }
            if try RetiredMarker.read(fromDataDirectory: data, on: disk) != nil {
                return end(process, .code(67), "the directory is retired")
            }
            let hasLog = try disk.status(Replica.folder(data)) != nil
            if !hasLog, try !createLog(of: process, on: disk, willCreate: checker.begins) { return }
            guard try readsData(process) else {
                return end(process, .code(66), "the data is of another kind")
            }
            try createDatabase(in: data, on: disk)
            let replica = try Replica(data, on: disk)
            replica.isRotten = try disk.status(data + "/member/rot") != nil
            replica.heardAt = stage.now
            process.replica = replica
            checker.runs(replica)
            site?.starts(process, replica)
        } catch let error as WALError {
            let isDamage = if case .disk = error { false } else { true }
            end(process, .code(isDamage ? 65 : 74), "\(error)")
        } catch let error as DiskError {
            end(process, .code(error.kind == .locked ? 75 : 74), "\(error)")
        } catch {
            fatalError("unexpected error while starting a simulated member: \(error)")
        }
    }

    /// Whether the process's engine matches its data directory. Unmarked data, as from a restore,
    /// is claimed by the first engine that opens it.
    private func readsData(_ process: SimulatedProcess) throws(DiskError) -> Bool {
        let mark = process.data + "/member/engine"
        guard try disk.status(mark) != nil else {
            try disk.replace(mark, with: Array(process.engine.utf8))
            return true
        }
        let owner = String(decoding: try disk.read(mark), as: UTF8.self)
        if owner == process.engine { return true }
        // A user may start a copy with the wrong binary; the operator must not.
        if process.parent > 0 { checker.mixesEngines(process, owner) }
        return false
    }
}
