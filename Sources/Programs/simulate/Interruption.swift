import Glibc
import Synchronization

/// Handles SIGINT and SIGTERM. The first signal stops the run early and prints the summary so far;
/// a second terminates the program at once.
enum Interruption {
    private static let number = Atomic<Int32>(0)

    static var signal: Int32? {
        let signal = number.load(ordering: .relaxed)
        return signal == 0 ? nil : signal
    }

    /// Installs handlers that only record the first signal.
    static func watch() {
        // Initialize the lazy static now, rather than in a signal handler.
        number.store(0, ordering: .relaxed)
        // Unblock the signals: the mask is inherited from the thread that spawned this process.
        var taken = sigset_t()
        unsafe sigemptyset(&taken)
        for signal in [SIGINT, SIGTERM] {
            unsafe sigaddset(&taken, signal)
            let previous = Glibc.signal(signal) { signal in
                Interruption.number.store(signal, ordering: .relaxed)
                _ = Glibc.signal(signal, SIG_DFL)
            }
            // A signal that was ignored at startup stays ignored.
            if unsafe unsafeBitCast(previous, to: Int.self) == 1 {
                _ = Glibc.signal(signal, SIG_IGN)
            }
        }
        unsafe pthread_sigmask(SIG_UNBLOCK, &taken, nil)
    }

    /// Ignores SIGINT in a worker. The terminal signals the whole process group, and the parent
    /// terminates its workers.
    static func leaveToParent() {
        _ = Glibc.signal(SIGINT, SIG_IGN)
    }
}
