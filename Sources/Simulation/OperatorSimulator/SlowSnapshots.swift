import ClusterModel
import DiskIO
import SimulationKit
import StorageDoubles

extension OperatorWorld {
    /// Makes a member receive a snapshot, whose file grows every second. Returns false if it cannot
    /// begin one now.
    func sendSnapshot(to process: SimulatedProcess, seconds: Int) -> Bool {
        let folder = process.data + "/member/snapshot"
        guard let id = process.replica?.id, isServing(id), exists(process.data),
            (try? disk.createDirectory(folder)) != nil
        else { return false }
        if isShort || seconds.isMultiple(of: 3) {
            (isShort, process.refusingSince) = (true, stage.now)
            // It knows its leader, and does not serve.
            lies.insert(process.data)
            refuse(0, of: seconds, by: process)
        } else {
            process.receivingSince = stage.now
            receive(1, of: seconds, into: folder + "/tmp1.db", by: process)
        }
        return true
    }

    /// A member refuses snapshots until its disk has room.
    private func refuse(_ seconds: Int, of total: Int, by process: SimulatedProcess) {
        guard isShort, seconds < total, processes.contains(where: { $0 === process }) else {
            (isShort, process.refusingSince) = (false, nil)
            lies.remove(process.data)
            if seconds > options.replaceAfter { stage.count(.snapshotLackedRoom) }
            return
        }
        stage.plan(in: 1_000_000) { [unowned self] in refuse(seconds + 1, of: total, by: process) }
    }

    private func receive(
        _ size: Int,
        of total: Int,
        into path: String,
        by process: SimulatedProcess
    ) {
        let bytes = [UInt8](repeating: 0, count: size)
        guard size <= total, processes.contains(where: { $0 === process }),
            (try? disk.replace(path, with: bytes)) != nil
        else {
            process.receivingSince = nil
            // Another fault may have taken the directory away.
            try? disk.remove(path)
            if size > total, total > options.replaceAfter { stage.count(.slowSnapshotReceived) }
            return
        }
        stage.plan(in: 1_000_000) { [unowned self] in
            receive(size + 1, of: total, into: path, by: process)
        }
    }
}

extension OperatorChecker {
    /// A member is neither restarted nor removed as too slow while its snapshot advances, or has
    /// no room.
    func checkTransfers(_ plan: Plan, _ seen: Observation) {
        for step in plan.steps {
            let name: String
            switch step {
            case .restart(let member): name = member
            case .markForRemoval(let member, let departure) where departure.cause == .fellBehind:
                name = member
            default: continue
            }
            // A slow reconcile may have read the directory before the transfer began.
            guard let member = seen.member(name), member.directory == .intact, !member.isStopping,
                let process = world.processes.first(where: { $0.id == member.processID }),
                let since = process.receivingSince ?? (world.isShort ? process.refusingSince : nil),
                world.stage.now - since >= 15_000_000
            else { continue }
            report(Self.transfer, "the operator planned to \(step) during a snapshot transfer")
        }
    }
}
