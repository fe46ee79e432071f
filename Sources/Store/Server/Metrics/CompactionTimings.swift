import Keyspace
import NIOCore
import Prometheus

/// Times the compactions of the keyspace. Each turn of the member's loop runs at most one slice,
/// which compacts the index and queues the deletions for the backend.
struct CompactionTimings {
    private var totals = Histogram(doublingFrom: 100, count: 14)
    private var pauses = Histogram(doublingFrom: 1, count: 13)
    private var indexPauses = Histogram(doublingFrom: 0.5, count: 14)
    private var slices = 0
    /// The start of the compaction in progress.
    private var start: NIODeadline?
    private var lastUnixSeconds: Int64 = 0

    mutating func noteTurn(since turnStart: NIODeadline, _ keyspace: Keyspace) {
        let isPending = keyspace.compactRevision > keyspace.finishedCompactRevision
        let began = start ?? turnStart
        start = isPending ? began : nil
        guard keyspace.counters.compactionSlices != slices else { return }
        slices = keyspace.counters.compactionSlices
        let milliseconds = turnStart.secondsAgo * 1_000
        pauses.observe(milliseconds)
        indexPauses.observe(milliseconds)
        guard !isPending else { return }
        totals.observe(began.secondsAgo * 1_000)
        lastUnixSeconds = WallClock.milliseconds() / 1_000
    }

    func export(to out: inout Exposition) {
        let prefix = "etcd_debugging_mvcc"
        let pause = "Duration of event loop turns that ran a slice of a compaction."
        out.histogram("\(prefix)_db_compaction_pause_duration_milliseconds", pauses, pause)
        out.histogram("\(prefix)_index_compaction_pause_duration_milliseconds", indexPauses, pause)
        out.histogram(
            "\(prefix)_db_compaction_total_duration_milliseconds",
            totals,
            "Time from applying a compaction to its last slice."
        )
        out.gauge(
            "\(prefix)_db_compaction_last",
            lastUnixSeconds,
            "Unix time at which the last compaction finished; 0 before the first."
        )
    }
}
