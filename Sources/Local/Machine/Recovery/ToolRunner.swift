import CLinux
import ClusterAPI
package import Controller
import DiskIO
import Dispatch
import Glibc
import Planning
import StateFiles

/// Runs programs that end by themselves.
package struct ToolRunner: Sendable {
    let events: FileEvents
    /// How far its programs give way to others, up to 19; nil: as far as this process does.
    var niceness: Int32?
    /// The exit code of `etcd-member` for damaged data.
    private static let corruption: Int32 = 65

    package init(events: FileEvents, niceness: Int32? = nil) {
        self.events = events
        self.niceness = niceness
    }

    /// Runs it to its end. Returns what it wrote, which is in the file too.
    ///
    /// - Parameter begun: Told of the process, for who may want to end it.
    package func run(
        _ program: String,
        _ arguments: [String],
        environment: [String] = memberEnvironment(),
        log: String,
        begun: (ToolProcess) -> Void = { _ in }
    ) async throws(OperatorError) -> String {
        let process = try start(program, arguments, environment: environment, log: log)
        begun(process)
        await process.waitForEnd()
        let output = text(log)
        // It can be asked only once.
        let status = process.takeStatus()
        guard status == .code(0) else {
            if Task.isCancelled { throw OperatorError(.process, "the operator is stopping") }
            let last = output.split(separator: "\n").last.map(String.init) ?? ""
            throw OperatorError(
                status == .code(ToolRunner.corruption) ? .damaged : .process,
                "\(program) \(arguments.prefix(2).joined(separator: " ")) failed: \(last)",
                at: log
            )
        }
        return output
    }

    /// What a program that says little and ends at once has to say.
    func answer(
        of program: String,
        _ arguments: [String],
        within limit: Duration
    ) async throws(OperatorError) -> String {
        var words: Int32 = 0
        var mouth: Int32 = 0
        let result = unsafe clinux_pipe(&words, &mouth)
        guard result == 0 else {
            throw OperatorError(
                .process,
                "cannot create a pipe: \(systemMessage(-result))",
                at: program
            )
        }
        defer { close(words) }
        let process: ToolProcess
        do {
            defer { close(mouth) }
            process = try spawned(program, arguments, memberEnvironment(), mouth)
        }
        let command = ([program] + arguments).joined(separator: " ")
        // More than a pipe holds is never written to the end, and has this for an answer as well.
        guard await process.waitForEnd(atMost: limit) else {
            throw OperatorError(.process, "`\(command)` did not exit within \(limit.text)")
        }
        var bytes = [UInt8](repeating: 0, count: 64 << 10)
        let count = unsafe read(words, &bytes, bytes.count)
        let text = String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
        let status = process.takeStatus()
        guard status == .code(0) else {
            let last = text.split(separator: "\n").last.map { ": \($0)" } ?? ""
            throw OperatorError(.process, "`\(command)` failed\(last)")
        }
        return text
    }

    func start(
        _ program: String,
        _ arguments: [String],
        environment: [String] = memberEnvironment(),
        log: String
    ) throws(OperatorError) -> ToolProcess {
        let flags = O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC
        let output = unsafe Glibc.open(log, flags, mode_t(0o600))
        guard output >= 0 else {
            throw OperatorError(state: DiskError(errno: errno, "open", log))
        }
        defer { close(output) }
        return try spawned(program, arguments, environment, output)
    }

    private func spawned(
        _ program: String,
        _ arguments: [String],
        _ environment: [String],
        _ output: Int32
    ) throws(OperatorError) -> ToolProcess {
        let id = spawn(program, [program] + arguments, environment, output)
        guard id > 0 else {
            throw OperatorError(
                .binaryMissing,
                "cannot execute the binary: \(systemMessage(-id))",
                at: program
            )
        }
        giveWay(id)
        return try ToolProcess(id, events)
    }

    /// Each begins a session of its own, and where the system shares the processors out among
    /// sessions (autogroups in sched(7)) what it has inherited from this one says nothing.
    private func giveWay(_ process: Int32) {
        let niceness = niceness ?? getpriority(__priority_which_t(0), id_t(getpid()))
        guard niceness > 0 else { return }
        ToolRunner.lower(process, to: niceness)
        ProcFile.write("\(niceness)", to: "/proc/\(process)/autogroup")
    }

    /// Has a process and all that it starts from now on give way to others. Its session it leaves
    /// alone: that may be a person's, with all that he does there.
    ///
    /// - Parameters:
    ///   - process: Nil for this process.
    ///   - niceness: With 19, disks are left to others too.
    package static func lower(_ process: Int32? = nil, to niceness: Int32) {
        // To Linux each thread has its own. Where that is not allowed it does no harm.
        let threads = (try? FileDisk().list("/proc/\(process ?? getpid())/task")) ?? []
        for thread in threads.compactMap({ Int32($0) }) {
            _ = setpriority(__priority_which_t(0), id_t(thread), niceness)
            if niceness == 19 { _ = clinux_last_io(thread) }
        }
    }

    /// What was written last, which is where a tool says what came of it.
    private func text(_ path: String) -> String {
        // What cannot be read is only missing in a message.
        guard let file = try? FileDisk().open(path, .read) else { return "" }
        defer { file.close() }
        let start = max(0, ((try? file.size()) ?? 0) - 1 << 20)
        return String(decoding: (try? file.read(at: start, count: 1 << 20)) ?? [], as: UTF8.self)
    }
}

/// A child that the operator waits for.
package final class ToolProcess: Sendable {
    private let descriptor: Int32
    private let events: FileEvents
    private let watch: FileEvents.Key
    private let ended: Latch

    fileprivate init(_ id: Int32, _ events: FileEvents) throws(OperatorError) {
        let descriptor = clinux_pidfd_open(id)
        guard descriptor >= 0 else {
            throw OperatorError(
                .process,
                "cannot open a pidfd for process \(id): \(systemMessage(-descriptor))"
            )
        }
        let ended = Latch()
        self.descriptor = descriptor
        self.events = events
        self.ended = ended
        watch = try events.watch(descriptor) { ended.open() }
    }

    /// Nobody waits any more: it shall not work on alone.
    deinit {
        events.forget(watch)
        guard !ended.isOpen else { return ToolProcess.reap(descriptor) }
        _ = clinux_pidfd_signal(descriptor, SIGKILL)
        // It ends a moment later, and nobody else would take note of that.
        DispatchQueue.global().async { [descriptor] in
            var place = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            _ = unsafe poll(&place, 1, -1)
            ToolProcess.reap(descriptor)
        }
    }

    private static func reap(_ descriptor: Int32) {
        var result = clinux_exit()
        _ = unsafe clinux_pidfd_reap(descriptor, &result)
        close(descriptor)
    }

    var hasEnded: Bool { ended.isOpen }

    /// How it ended; nil while it has not. The system tells it once, and then knows no more.
    func takeStatus() -> ExitStatus? { hasEnded ? ExitStatus(reaping: descriptor) : nil }

    func waitForEnd() async {
        await ended.wait()
    }

    /// True when it has ended within the time.
    func waitForEnd(atMost limit: Duration) async -> Bool {
        await ended.wait(atMost: limit)
    }

    /// Makes it end, and does not wait for that.
    package func kill() { _ = clinux_pidfd_signal(descriptor, SIGKILL) }

    /// Asks it to end, makes it end when it does not, and returns when it has.
    func end(patience: Duration) async throws(OperatorError) {
        // An operator that is stopping waits for this as well, and no longer than that.
        let patience = Task.isCancelled ? min(patience, .seconds(5)) : patience
        _ = clinux_pidfd_signal(descriptor, SIGTERM)
        if await hasEnded(within: patience) { return }
        _ = clinux_pidfd_signal(descriptor, SIGKILL)
        guard await hasEnded(within: .seconds(10)) else {
            throw OperatorError(.process, "a child process did not exit after SIGKILL")
        }
    }

    /// Waits also in a task that was cancelled.
    private func hasEnded(within limit: Duration) async -> Bool {
        await Task { [ended] in await ended.wait(atMost: limit) }.value
    }
}
