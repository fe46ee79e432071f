import Glibc

/// Synchronous handling of SIGINT and SIGTERM: all threads block them, and one waits for them.
enum Signals {
    /// Call it before starting any other thread, because threads inherit the signal mask.
    static func block() {
        // A write to a closed connection must fail, not kill the process.
        signal(SIGPIPE, SIG_IGN)
        var set = ending
        unsafe pthread_sigmask(SIG_BLOCK, &set, nil)
    }

    /// Waits for the next signal and returns its name.
    static func next() -> String {
        var set = ending
        var number: Int32 = 0
        while unsafe sigwait(&set, &number) != 0 {}
        return number == SIGINT ? "interrupt" : "terminated"
    }

    private static var ending: sigset_t {
        var set = sigset_t()
        unsafe sigemptyset(&set)
        unsafe sigaddset(&set, SIGINT)
        unsafe sigaddset(&set, SIGTERM)
        return set
    }
}
