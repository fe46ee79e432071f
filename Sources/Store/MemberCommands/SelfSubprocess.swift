import Glibc
import Server

/// Runs this binary as a child process, for work that may crash.
enum SelfSubprocess {
    enum End: Hashable {
        case exited(Int32)
        case killed(signal: Int32)
    }

    /// Runs the child with the same standard streams, and waits for it to exit.
    static func run(_ arguments: [String]) throws(Fatal) -> End {
        var words = unsafe (["etcd-member"] + arguments).map { unsafe strdup($0) }
        unsafe words.append(nil)
        defer { unsafe words.forEach { unsafe free($0) } }
        var pid: pid_t = 0
        let code = unsafe posix_spawn(&pid, "/proc/self/exe", nil, nil, words, environ)
        guard code == 0 else {
            throw Fatal(
                .failure,
                "cannot start a child process: \(unsafe String(cString: strerror(code)))",
                remedy: "retry with --in-process"
            )
        }
        var status: Int32 = 0
        while unsafe waitpid(pid, &status, 0) < 0 {
            guard errno == EINTR else {
                throw Fatal(
                    .failure,
                    "cannot wait for child process \(pid)",
                    remedy: "retry with --in-process"
                )
            }
        }
        // Decodes the status as the wait(2) macros do.
        let signal = status & 0x7F
        return signal == 0 ? .exited(status >> 8 & 0xFF) : .killed(signal: signal)
    }
}
