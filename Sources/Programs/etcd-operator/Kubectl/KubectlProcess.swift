import Glibc
import Machine

/// A finished run of kubectl. It shares this process's terminal and standard error, so that it
/// reports its own errors and a credential plugin can prompt.
struct KubectlProcess {
    /// 128 plus the signal's number if it was killed.
    let exitCode: Int32
    let output: [UInt8]

    /// - Parameter input: Replaces the standard input. It must fit into a pipe's buffer.
    init(_ arguments: [String], input: String? = nil) throws {
        var source: Int32?
        if let input {
            let ends = try Self.makePipe()
            source = ends.reader
            Terminal(descriptor: ends.writer).write(bytes: Array(input.utf8))
            _ = close(ends.writer)
        }
        defer { if let source { _ = close(source) } }
        let ends = try Self.makePipe()
        defer { _ = close(ends.reader) }
        var pid: pid_t = 0
        let failure = Self.spawn(arguments, input: source, output: ends.writer, pid: &pid)
        _ = close(ends.writer)
        guard failure == 0 else {
            throw CommandFailure(
                failure == ENOENT ? .notFound : .failed,
                "cannot execute kubectl: \(systemMessage(failure))",
                remedy: "install it in a directory of PATH"
            )
        }
        guard let bytes = Terminal.contents(of: ends.reader, atMost: Int.max) else {
            throw Self.systemFailure("read the output of")
        }
        var status: Int32 = 0
        while unsafe waitpid(pid, &status, 0) < 0 {
            guard errno == EINTR else { throw Self.systemFailure("wait for") }
        }
        let signal = status & 0x7F
        exitCode = signal == 0 ? (status >> 8) & 0xFF : 128 + signal
        output = bytes
    }

    private static func makePipe() throws -> (reader: Int32, writer: Int32) {
        var ends: [Int32] = [0, 0]
        guard unsafe pipe(&ends) == 0 else { throw systemFailure("create a pipe for") }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        return (ends[0], ends[1])
    }

    /// Returns 0 or an error number.
    private static func spawn(
        _ arguments: [String],
        input: Int32?,
        output: Int32,
        pid: inout pid_t
    ) -> Int32 {
        var files = unsafe posix_spawn_file_actions_t()
        _ = unsafe posix_spawn_file_actions_init(&files)
        defer { _ = unsafe posix_spawn_file_actions_destroy(&files) }
        if let input { _ = unsafe posix_spawn_file_actions_adddup2(&files, input, 0) }
        _ = unsafe posix_spawn_file_actions_adddup2(&files, output, 1)

        // A pool thread blocks signals and `Interruption` ignores some; kubectl must do neither.
        var attributes = posix_spawnattr_t()
        _ = unsafe posix_spawnattr_init(&attributes)
        defer { _ = unsafe posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        _ = unsafe sigemptyset(&signals)
        _ = unsafe posix_spawnattr_setsigmask(&attributes, &signals)
        _ = unsafe sigaddset(&signals, SIGINT)
        _ = unsafe sigaddset(&signals, SIGTERM)
        _ = unsafe posix_spawnattr_setsigdefault(&attributes, &signals)
        let flags = Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF)
        _ = unsafe posix_spawnattr_setflags(&attributes, flags)

        var words = unsafe (["kubectl"] + arguments).map { unsafe strdup($0) }
        unsafe words.append(nil)
        defer { unsafe words.forEach { unsafe free($0) } }
        return unsafe posix_spawnp(&pid, "kubectl", &files, &attributes, words, environ)
    }

    private static func systemFailure(_ action: String) -> CommandFailure {
        let reason = systemMessage(errno)
        return CommandFailure(.failed, "cannot \(action) kubectl: \(reason)")
    }
}
