/// The state of a `WatchHub`, for metrics.
package struct WatchStatistics: Sendable {
    package let streams: Int
    package let watchers: Int
    /// Watchers that are catching up or stalled.
    package let slowWatchers: Int
    /// Events sent so far, counted once for each watcher.
    package let events: Int
}

extension WatchHub {
    package func watchedRanges(on id: WatchStreamID) -> [KeyRange] {
        streams[id].map { $0.watchers.values.map(\.keys.range) + $0.postponedRanges } ?? []
    }

    package func watchCount(on id: WatchStreamID) -> Int { streams[id]?.watchers.count ?? 0 }

    package var statistics: WatchStatistics {
        var slow = catchingUp.count
        for stream in streams.values { slow += stream.stalled.count { $0.state == .stalled } }
        return WatchStatistics(
            streams: streams.count,
            watchers: watcherCount,
            slowWatchers: slow,
            events: eventCount
        )
    }
}
