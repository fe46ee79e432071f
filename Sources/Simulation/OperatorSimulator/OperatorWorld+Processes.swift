import ClusterModel
import DiskIO
import ProcessesAndFiles
import SeededRandom
import SimulationKit
import StorageDoubles

extension OperatorWorld {
    /// The process on this data directory, if the process table shows it.
    func process(using data: String) -> SimulatedProcess? {
        processes.first { $0.data == data && !$0.isHidden }
    }

    func listener(_ clientURL: String) -> SimulatedProcess? {
        processes.first { $0.clientURLs.contains(clientURL) }
    }

    func portCheck(_ address: String, _ port: Int) -> PortCheck {
        let result = addresses.has(address) ? portCheck(port) : .impossible("no such address")
        if result != .free { addresses.noteRefusal(address, port: port, at: stage.now) }
        return result
    }

    private func portCheck(_ port: Int) -> PortCheck {
        let listeners = processes.filter { !addresses.lacksAddress(of: $0.peerURL) }
        let isTaken = strangePorts.contains(port) || listeners.contains { $0.listens(on: port) }
        if isTaken, record?.slots.contains(where: { $0.clientPort == port }) != true {
            clientPorts.excuse(port)
        }
        if options.mistake == .abandonsPorts,
            record?.departed.contains(where: { $0.slot?.clientPort == port }) == true
        {
            return .busy
        }
        return isTaken ? .busy : .free
    }

    @discardableResult
    func spawn(
        _ data: String,
        _ arguments: [String],
        parent: Int,
        isHidden: Bool = false
    ) -> SimulatedProcess {
        lastProcess += 1
        let process = SimulatedProcess(
            id: lastProcess,
            data: data,
            arguments,
            since: stage.now,
            parent: parent,
            isHidden: isHidden
        )
        processes.append(process)
        // Each start begins a new log.
        if site != nil, parent > 0 { write("", of: process) }
        note(.start, "process \(process.id) of \(process.name) starts on \(data)")
        stage.plan(in: stage.generator.within(5_000...300_000)) { [unowned self] in
            if processes.contains(where: { $0 === process }) { boot(process) }
        }
        return process
    }

    /// Sends SIGTERM, which takes effect after a delay.
    func terminate(_ process: SimulatedProcess) {
        stage.plan(in: stage.generator.within(1_000...400_000)) { [unowned self] in
            guard processes.contains(where: { $0 === process }), !process.isStopped else { return }
            // Only a cluster with a backup store depends on the flush of a graceful shutdown.
            let isClosed = site != nil && (try? process.replica?.flush()) != nil
            end(process, .code(0), isClosed ? #"{"msg":"stopped"}"# : "")
        }
    }

    func healDisk(of process: SimulatedProcess) {
        (process.isOnHungDisk, process.isStopped) = (false, false)
        if process.killedAt != nil { end(process, .signal(9)) }
    }

    func end(_ process: SimulatedProcess, _ status: ExitStatus, _ lastWords: String = "") {
        guard let index = processes.firstIndex(where: { $0 === process }) else { return }
        processes.remove(at: index)
        note(.end, "process \(process.id) of \(process.name) exits: \(status) \(lastWords)")
        // It may have committed a write since the last observation.
        if status == .code(0), let replica = process.active { site?.world.history.observe(replica) }
        process.replica?.close()
        process.lock?.release()
        // Releasing the lock twice could drop another process's lock.
        process.lock = nil
        if !lastWords.isEmpty, process.parent > 0 { write(lastWords, of: process) }
        if lastWords == SimulatedProcess.farewell { guests[process.data] = nil }
        guard let run, run.held[process.data] == process.id else { return }
        run.held[process.data] = nil
        let isChild = process.parent == run.number
        run.ended[process.data, default: []].append(
            ExitedProcess(
                status: isChild ? status : .unseen,
                at: monotonic(stage.now),
                ranFor: .microseconds(stage.now - process.since),
                witnessed: isChild,
                wasAsked: process.terminatedAt != nil
            )
        )
        run.ring()
    }

    private func write(_ words: String, of process: SimulatedProcess) {
        let folder = String(process.data.dropLast("/data".count)) + "/log"
        // On a full or missing disk, the log line is lost too.
        try? disk.createDirectory(folder)
        try? disk.replace(folder + "/member.log", with: Array("\(words)\n".utf8))
    }
}
