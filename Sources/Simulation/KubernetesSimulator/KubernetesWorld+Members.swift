import ClusterModel
import DiskIO
import OperatorSimulator
import ProcessesAndFiles
import SeededRandom
import SimulationKit
import Storage
import StorageDoubles

extension KubernetesWorld: MemberWorld {
    var lag: Double { options.lag }
    var isFull: Bool { false }

    func areConnected(_ data: String, _ other: String) -> Bool {
        isBehindPartition(data) == isBehindPartition(other) && !isHung(data) && !isHung(other)
    }

    func isHung(_ data: String) -> Bool {
        containers.contains { $0.isHung && $0.volume.data == data }
    }

    func isBehindPartition(_ data: String) -> Bool {
        containers.contains { $0.node.state == .partitioned && $0.volume.data == data }
    }

    /// The leader that the member follows, if the member is a voter and a quorum confirms both.
    func leader(ofServingVoter replica: Replica) -> Replica? {
        guard !replica.isLearner, !isHung(replica.data), confirms(replica) else { return nil }
        return leader(of: replica)
    }

    func startProcess(in container: Container, _ arguments: [String]) -> SimulatedProcess {
        lastProcessID += 1
        let process = SimulatedProcess(
            id: lastProcessID,
            data: container.volume.data,
            arguments,
            since: stage.now,
            parent: container.isOriginal ? -1 : 1,
            isHidden: false
        )
        processes.append(process)
        note(.start, "\(process.name) starts on \(container.node.name)")
        stage.plan(in: stage.generator.within(5_000...300_000)) { [unowned self] in
            if container.memberProcess === process { boot(process, in: container) }
        }
        return process
    }

    private func boot(_ process: SimulatedProcess, in container: Container) {
        let (data, disk) = (process.data, container.volume.disk)
        // The agent has that port.
        if process.harmfulFlag == .takesPort {
            return end(process, .code(69), HarmfulFlag.portError)
        }
        do {
            try disk.createDirectory(data + "/member")
            if try RetiredMarker.read(fromDataDirectory: data, on: disk) != nil {
                return end(process, .code(67), "the directory is retired")
            }
            let hasLog = try disk.status(Replica.folder(data)) != nil
            if !hasLog, try !createLog(of: process, on: disk) { return }
            try createDatabase(in: data, on: disk)
            let converted = data + "/member/store/rows.mdb"
            if options.convertsData, container.image != Self.firstImage {
                try disk.replace(converted, with: [])
            } else if try disk.status(converted) != nil {
                stage.count(.convertedDataRefused)
                return end(
                    process,
                    .code(66),
                    "the files have the format of another version of LMDB"
                )
            }
            let replica = try Replica(data, on: disk)
            replica.heardAt = stage.now
            process.replica = replica
            checker.memberOpened(replica)
        } catch {
            end(process, .code(74), "\(error)")
        }
    }

    /// Sends SIGTERM.
    func terminate(_ process: SimulatedProcess) {
        process.terminatedAt = stage.now
        stage.plan(in: stage.generator.within(1_000...400_000)) { [unowned self] in
            end(process, .code(0), "")
        }
    }

    func end(_ process: SimulatedProcess, _ status: ExitStatus, _ lastWords: String) {
        guard let container = containers.first(where: { $0.memberProcess === process }) else {
            return
        }
        processes.removeAll { $0 === process }
        process.replica?.close()
        note(.end, "\(process.name) exits: \(status) \(lastWords)")
        checker.memberExited(process.name)
        let exit = ExitedProcess(
            status: status,
            at: monotonic(stage.now),
            ranFor: .microseconds(stage.now - process.since),
            witnessed: true,
            wasAsked: process.terminatedAt != nil
        )
        container.recordExit(exit, lastWords: lastWords)
    }
}
