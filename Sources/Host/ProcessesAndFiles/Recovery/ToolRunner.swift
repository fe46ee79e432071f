import Adapters
import CLinux
import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
import Dispatch
import Libc

/// Runs short-lived subprocesses.
package struct ToolRunner: Sendable {
    let events: FileEvents
    /// The nice value of the subprocesses, up to 19; nil to use that of this process.
    var niceness: Int32?
    /// The exit code of `etcd-member` for damaged data.
    private static let corruption: Int32 = 65

    package init(events: FileEvents, niceness: Int32? = nil) {
        self.events = events
        self.niceness = niceness
    }

    /// Runs a binary to completion with its output in `log`, and returns the last 1 MiB of that.
    ///
    /// - Parameter begun: Receives the process once it has started, so that the caller can kill it.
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
        // Tools print their result at the end.
        let output = MemberLog(path: log, disk: FileDisk()).tail(bytes: 1 << 20)
        // The status can be taken only once.
        let status = process.takeStatus()
        guard status == .code(0) else {
            if Task.isCancelled { throw OperatorError(.process, "the operator is stopping") }
            let line = output.split(separator: "\n").last ?? ""
            // The operator runs its background jobs as this path, which means nothing to a user.
            let isJob = program == "/proc/self/exe"
            let name = isJob ? "backup" : "\(program) \(arguments.first ?? "")"
            let command = ([name] + arguments.dropFirst().prefix(1)).joined(separator: " ")
            var cause = Quotation(line).description
            // A job's own error has its quotations marked already.
            if isJob, line.hasPrefix("error: ") { cause = String(line) }
            if line.isEmpty, case .signal(let number)? = status {
                cause = "killed by signal \(number)"
            }
            // The line then names the data and the remedy, whichever command has found it.
            let isDamaged = status == .code(ToolRunner.corruption)
            throw OperatorError(
                isDamaged ? .damaged : .process,
                isDamaged && !isJob ? cause : "\(command) failed: \(cause)",
                // The image has no tool to read a log, and the cause is its last line.
                at: RuntimeKind.current == .machine ? log : ""
            )
        }
        return output
    }

    /// Runs a command that exits quickly and prints little, and returns its output.
    func answer(
        of program: String,
        _ arguments: [String],
        within limit: Duration
    ) async throws(OperatorError) -> String {
        var readEnd: Int32 = 0
        var writeEnd: Int32 = 0
        let result = unsafe clinux_pipe(&readEnd, &writeEnd)
        guard result == 0 else {
            throw OperatorError(
                .process,
                "cannot create a pipe: \(systemMessage(-result))",
                at: program
            )
        }
        defer { close(readEnd) }
        // F_SETPIPE_SZ. If it is refused, the usual 64 KiB remain.
        let capacity = max(64 << 10, Int(fcntl(readEnd, 1031, 1 << 20)))
        let process: ToolProcess
        do {
            defer { close(writeEnd) }
            process = try spawned(program, arguments, memberEnvironment(), writeEnd)
        }
        let command = ([program] + arguments).joined(separator: " ")
        // A command whose output overflows the pipe blocks, and so also ends in this timeout.
        guard await process.waitForEnd(atMost: limit) else {
            throw OperatorError(.process, "`\(command)` did not exit within \(limit.text)")
        }
        var bytes = [UInt8](repeating: 0, count: capacity)
        let count = unsafe read(readEnd, &bytes, bytes.count)
        let text = String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
        let status = process.takeStatus()
        guard status == .code(0) else {
            let last = text.split(separator: "\n").last.map { ": \(Quotation($0))" } ?? ""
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
        let output = unsafe Libc.open(log, flags, mode_t(0o600))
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
        let id = try spawn(program, arguments, environment, output)
        applyNiceness(id)
        return try ToolProcess(id, events)
    }

    /// Each subprocess starts its own session. Where the kernel divides CPU time between sessions
    /// (autogroups in sched(7)), an inherited nice value has no effect, so set the autogroup's too.
    private func applyNiceness(_ process: Int32) {
        let niceness = niceness ?? getpriority(__priority_which_t(0), id_t(getpid()))
        guard niceness > 0 else { return }
        ToolRunner.lower(process, to: niceness)
        ProcFile.write("\(niceness)", to: "/proc/\(process)/autogroup")
    }

    /// Lowers the priority of a process and its future children. Leaves its autogroup unchanged,
    /// because the session may be a user's, with unrelated processes in it.
    ///
    /// - Parameters:
    ///   - process: Nil for this process.
    ///   - niceness: The nice value. 19 also lowers the I/O priority.
    package static func lower(_ process: Int32? = nil, to niceness: Int32) {
        // On Linux, each thread has its own nice value. A failure to set it is harmless.
        let threads = (try? FileDisk().list("/proc/\(process ?? getpid())/task")) ?? []
        for thread in threads.compactMap({ Int32($0) }) {
            _ = setpriority(__priority_which_t(0), id_t(thread), niceness)
            if niceness == 19 { _ = clinux_last_io(thread) }
        }
    }
}

/// Decodes the last line of a tool's output that is a JSON object.
///
/// - Parameter failure: The start of the error message if there is no such result.
func toolResult<Value: Decodable>(
    _ type: Value.Type,
    in output: String,
    failure: String
) throws(OperatorError) -> Value {
    guard let line = output.split(separator: "\n").last(where: { $0.hasPrefix("{") }),
        let result = try? JSON.decode(type, from: Array(line.utf8))
    else { throw OperatorError(.process, "\(failure): \(Quotation(output.suffix(300)))") }
    return result
}

/// A child process that the operator waits for.
package final class ToolProcess: Sendable {
    let id: Int32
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
        self.id = id
        self.descriptor = descriptor
        self.events = events
        self.ended = ended
        watch = try events.watch(descriptor) { ended.open() }
    }

    /// Kills the process if it is still running, since no caller is waiting for it any more.
    deinit {
        events.forget(watch)
        guard !ended.isOpen else { return ToolProcess.reap(descriptor) }
        _ = clinux_pidfd_signal(descriptor, SIGKILL)
        // The exit is asynchronous. Reap the process in the background, or it stays a zombie.
        DispatchQueue.global().async { [descriptor] in
            var request = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            _ = unsafe poll(&request, 1, -1)
            ToolProcess.reap(descriptor)
        }
    }

    private static func reap(_ descriptor: Int32) {
        var result = clinux_exit()
        _ = unsafe clinux_pidfd_reap(descriptor, &result)
        close(descriptor)
    }

    var hasEnded: Bool { ended.isOpen }

    /// Reaps the process and returns its status; nil while it is running. The kernel reports the
    /// status only once, so later calls return `unseen`.
    func takeStatus() -> ExitStatus? { hasEnded ? ExitStatus(reaping: descriptor) : nil }

    package func waitForEnd() async {
        await ended.wait()
    }

    /// Returns whether the process exited within `limit`.
    func waitForEnd(atMost limit: Duration) async -> Bool {
        await ended.wait(atMost: limit)
    }

    /// Sends SIGKILL without waiting for the exit.
    package func kill() { _ = clinux_pidfd_signal(descriptor, SIGKILL) }

    /// Sends SIGTERM, then SIGKILL after `patience`, and waits for the exit.
    func end(patience: Duration) async throws(OperatorError) {
        // The operator's shutdown waits for this too, so shorten the grace period when canceled.
        let patience = Task.isCancelled ? min(patience, .seconds(5)) : patience
        _ = clinux_pidfd_signal(descriptor, SIGTERM)
        if await hasEnded(within: patience) { return }
        _ = clinux_pidfd_signal(descriptor, SIGKILL)
        guard await hasEnded(within: .seconds(10)) else {
            throw OperatorError(.process, "a child process did not exit after SIGKILL")
        }
    }

    /// Waits even if the current task is canceled.
    private func hasEnded(within limit: Duration) async -> Bool {
        await Task { [ended] in await ended.wait(atMost: limit) }.value
    }
}
