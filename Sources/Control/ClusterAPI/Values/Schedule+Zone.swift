extension Schedule {
    /// The first run after `moment`, in a time zone with daylight saving time.
    ///
    /// As in cron, a run in a skipped hour happens right after that hour, and a run in a repeated
    /// hour happens only the first time. Hourly schedules run in every hour that actually occurs.
    ///
    /// - Parameter offset: The UTC offset in seconds at a given Unix time.
    package func next(after moment: Timestamp, offset: (Int64) -> Int64) -> Timestamp? {
        guard case .calendar(let fields) = timing else { return next(after: moment) }
        let isHourly = fields.isHourly
        var start = moment.seconds
        while true {
            let present = offset(start)
            guard let local = next(after: Timestamp(seconds: start + present))?.seconds else {
                return nil
            }
            let time = local - present
            guard offset(time) != present else {
                if isHourly || !isRepeatedLocalTime(local, at: time, offset) {
                    return Timestamp(seconds: time)
                }
                start = time
                continue
            }
            // The UTC offset changes before the next run.
            let change = Schedule.change(between: start, and: time, offset)
            let later = offset(change)
            if later > present, local < change + later, !isHourly {
                return Timestamp(seconds: change)
            }
            // Skip the repeated hour, unless the schedule is hourly.
            let from = change + (isHourly ? later : max(present, later))
            let next = next(after: Timestamp(seconds: from - 60))
            return next.map { Timestamp(seconds: $0.seconds - later) }
        }
    }

    /// Whether a run falls after `start` and not after `end`. For callers that do not record the
    /// previous run: intervals count from 1970, so that a restart does not postpone them.
    package func isDue(after start: Timestamp, until end: Timestamp, offset: (Int64) -> Int64)
        -> Bool
    {
        if case .every(let interval) = timing {
            let before = Int64(floorDividing: start.seconds, by: interval)
            return before < Int64(floorDividing: end.seconds, by: interval)
        }
        guard let due = next(after: start, offset: offset) else { return false }
        return due <= end
    }

    /// Whether this local time already occurred within the last day, because the clocks went back.
    private func isRepeatedLocalTime(_ local: Int64, at time: Int64, _ offset: (Int64) -> Int64)
        -> Bool
    {
        let before = offset(time - 86_400)
        return before > offset(time) && offset(local - before) == before
    }

    /// Finds by binary search the first second at which the offset differs from that at `start`.
    private static func change(
        between start: Int64,
        and end: Int64,
        _ offset: (Int64) -> Int64
    ) -> Int64 {
        let present = offset(start)
        var (old, new) = (start, end)
        while new - old > 1 {
            let middle = old + (new - old) / 2
            if offset(middle) == present { old = middle } else { new = middle }
        }
        return new
    }
}
