import CLinux
import NIOCore

/// The sizes of the member's thread pools. They follow the cores only up to a limit, because each
/// thread costs memory, and the member's one loop cannot keep more of them busy.
enum ThreadCounts {
    private static let limit = 8

    /// The default of `--client-threads`.
    static let clients = min(max(System.coreCount - 2, 0), limit)
    static let ranges = min(max(System.coreCount - 1, 1), limit)
    /// They wait for the disk, and start only once the page cache is cold.
    static let coldReads = 16
    /// NIO's shared pool, for snapshots, hashes and passwords.
    static let blocking = min(System.coreCount, limit)

    /// Call once, before any other thread exists.
    static func limitProcess() {
        NIOSingletons.blockingPoolThreadCountSuggestion = blocking
        // What glibc allows on two cores. With only a few, busy threads would share their locks.
        clinux_limit_arenas(16)
    }
}
