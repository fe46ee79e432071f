import Dispatch
import Libc
import Verbs

/// A program that the plugin has started. Unless told otherwise it shares this process's terminal,
/// so that kubectl reports its own errors and a credential plugin can prompt.
final class ChildProcess {
    struct Pipes: OptionSet {
        let rawValue: Int
        static let input = Pipes(rawValue: 1)
        static let output = Pipes(rawValue: 2)
        /// Joins the standard error to the output's pipe.
        static let errors = Pipes(rawValue: 4)
        /// Passes on the standard error, without the line that `kubectl exec` adds to a failure.
        static let verbErrors = Pipes(rawValue: 8)
    }

    let pid: pid_t
    private let program: String
    private var input: Int32?
    private var output: Int32?
    private let relay = DispatchGroup()

    convenience init(_ program: String, _ arguments: [String], pipes: Pipes = []) throws {
        let command: [[CChar]] = ([program] + arguments).map { Array($0.utf8CString) }
        try self.init(program, command: command, pipes: pipes)
    }

    /// `command` has the program and its arguments as C strings; `program` names it in messages.
    init(_ program: String, command: [[CChar]], pipes: Pipes = []) throws {
        self.program = program
        var childEnds: [Int32: Int32] = [:]
        defer { for end in Set(childEnds.values) { _ = close(end) } }
        if pipes.contains(.input) { (childEnds[0], input) = try Self.makePipe() }
        if pipes.contains(.output) { (output, childEnds[1]) = try Self.makePipe() }
        if pipes.contains(.errors) { childEnds[2] = childEnds[1] }
        var errors: Int32?
        if pipes.contains(.verbErrors) { (errors, childEnds[2]) = try Self.makePipe() }
        var started: pid_t = 0
        let failure = Self.spawn(command, childEnds, pid: &started)
        pid = started
        if let errors { relayErrors(from: errors) }
        guard failure == 0 else { throw CommandFailure(cannotExecute: program, failure) }
    }

    deinit {
        for case let end? in [input, output] { _ = close(end) }
    }

    /// Returns false once the program has stopped reading; its exit code says why.
    func write(_ bytes: [UInt8]) -> Bool {
        guard let input else { return false }
        let previous = signal(SIGPIPE, SIG_IGN)
        defer { _ = signal(SIGPIPE, previous) }
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes {
                unsafe Libc.write(input, $0.baseAddress, $0.count)
            }
            if count < 0, errno != EINTR { return false }
            rest = rest.dropFirst(max(0, count))
        }
        return true
    }

    func closeInput() {
        if let input { _ = close(input) }
        input = nil
    }

    /// The next part of the output; nil at its end.
    func read() throws -> [UInt8]? {
        guard let output else { return nil }
        return try Self.read(from: output, named: "the output of \(program)")
    }

    /// Reads the output in the background, until the program exits.
    func discardOutput() {
        guard let descriptor = output else { return }
        output = nil
        DispatchQueue(label: "discard").async {
            while (try? Self.read(from: descriptor, named: "")) != nil {}
            _ = close(descriptor)
        }
    }

    /// Does not wait for whole lines, because prompts and progress have no line feed. kubectl's
    /// line is one short write, so it arrives in one piece.
    private func relayErrors(from descriptor: Int32) {
        let trailers: [[UInt8]] = (1...4).map { (code: Int) in
            Array("command terminated with exit code \(code)\n".utf8)
        }
        DispatchQueue(label: "errors").async(group: relay) {
            defer { _ = close(descriptor) }
            do {
                while let part = try ChildProcess.read(from: descriptor, named: "kubectl's errors")
                {
                    let trailer = trailers.first { Array(part.suffix($0.count)) == $0 }
                    Terminal.standardError.write(bytes: Array(part.dropLast(trailer?.count ?? 0)))
                }
            } catch {
                Terminal.standardError.write("warning: \(error)\n")
            }
        }
    }

    static func read(from descriptor: Int32, named name: String) throws -> [UInt8]? {
        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let count = unsafe Libc.read(descriptor, &buffer, buffer.count)
            if count >= 0 { return count == 0 ? nil : Array(buffer[..<count]) }
            guard errno == EINTR else { throw Self.systemFailure("read \(name)") }
        }
    }

    /// Reads the remaining output, and waits. The code of a killed program is 128 plus the signal.
    func finish() throws -> (code: Int32, output: [UInt8]) {
        closeInput()
        var bytes: [UInt8] = []
        while let part = try read() { bytes += part }
        var status: Int32 = 0
        while unsafe waitpid(pid, &status, 0) < 0 {
            guard errno == EINTR else { throw Self.systemFailure("wait for \(program)") }
        }
        // A browser that a credential plugin started may keep the pipe open.
        _ = relay.wait(timeout: .now() + .seconds(5))
        let signal = status & 0x7F
        return (signal == 0 ? (status >> 8) & 0xFF : 128 + signal, bytes)
    }

    /// Call it only before `finish`, after which the process ID may be reused.
    func terminate() { _ = kill(pid, SIGTERM) }

    private static func makePipe() throws -> (reader: Int32?, writer: Int32?) {
        var ends: [Int32] = [0, 0]
        guard unsafe pipe(&ends) == 0 else { throw systemFailure("create a pipe") }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        return (ends[0], ends[1])
    }

    /// Returns 0 or an error number.
    ///
    /// - Parameter descriptors: Maps each descriptor number in the child to one of ours.
    private static func spawn(_ command: [[CChar]], _ descriptors: [Int32: Int32], pid: inout pid_t)
        -> Int32
    {
        #if canImport(Darwin)
        var files: posix_spawn_file_actions_t?
        var attributes: posix_spawnattr_t?
        #else
        var files = unsafe posix_spawn_file_actions_t()
        var attributes = posix_spawnattr_t()
        #endif
        _ = unsafe posix_spawn_file_actions_init(&files)
        defer { _ = unsafe posix_spawn_file_actions_destroy(&files) }
        for (number, source) in descriptors {
            _ = unsafe posix_spawn_file_actions_adddup2(&files, source, number)
        }

        // A pool thread blocks signals and `Interruption` ignores some; the child must do neither.
        _ = unsafe posix_spawnattr_init(&attributes)
        defer { _ = unsafe posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        _ = unsafe sigemptyset(&signals)
        _ = unsafe posix_spawnattr_setsigmask(&attributes, &signals)
        for number in [SIGINT, SIGTERM, SIGPIPE] { _ = unsafe sigaddset(&signals, number) }
        _ = unsafe posix_spawnattr_setsigdefault(&attributes, &signals)
        let flags = Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF)
        _ = unsafe posix_spawnattr_setflags(&attributes, flags)

        var words = unsafe command.map { unsafe strdup($0) }
        unsafe words.append(nil)
        defer { unsafe words.forEach { unsafe free($0) } }
        return unsafe posix_spawnp(&pid, command[0], &files, &attributes, words, environ)
    }

    private static func systemFailure(_ action: String) -> CommandFailure {
        let reason = systemMessage(errno)
        return CommandFailure(.failed, "cannot \(action): \(reason)")
    }
}
