/// Options of the members world. Times are in simulated milliseconds; the world draws them at
/// microsecond resolution.
package struct WorldOptions: Sendable {
    package var members = 3
    package var tick = 100
    /// The length of each machine's second in true milliseconds; 1000 if absent.
    package var clocks: [Int] = []
    package var network = Network.Options()
    package var syncDelay = 1...8
    package var backendDelay = 1...10
    package var backendInterval = 100
    package var segmentSize: Int64 = 64 << 10
    package var snapshotCount: UInt64 = 10_000
    package var catchUpEntries: UInt64 = 5_000
    package var catchUpBytes = 64 << 20
    package var laggardBytes = 256 << 20
    package var laggardPercent = 0
    package var logMemoryBytes = 4 << 20
    /// How much longer each snapshot transfer takes than the network needs.
    package var transferTime = 0
    /// The longest prefetch. If it is not 0, the page cache is cold for every other second.
    package var prefetchTime = 0
    /// The size of a snapshot chunk.
    package var pieceBytes = 128 << 10
    package var entriesPerTurn = 1_000
    package var pendingBytes = 64 << 20
    package var quotaBytes: Int64 = -1
    /// The size of the index from which a member refuses puts.
    package var indexBytes = Int.max
    /// The bytes of compacted rows that each backend commit gives back; 0 for none.
    package var reclaimsPerCommit = 0
    package var preVote = true
    package var strictReconfigCheck = true
    package var requestTimeoutTicks = 30
    /// The buffer size of one watch client, in bytes.
    package var watchBytes = 1 << 20
    /// The number of rows in a watch catch-up batch.
    package var watchRows = 1_000
    /// The interval between watch progress notifications.
    package var watchReport = 10_000
    /// The interval between lease checkpoints; nil disables them.
    package var checkpointSeconds: Int64?
    package var bugs: InjectedBugs = []

    package init() {}
}
