package import ClusterAPI
package import EtcdProto

/// Bounds on the revision that a cluster was at, at a past time (safety rule 24).
package struct RevisionBounds: Hashable, Sendable {
    /// A read, and when it had ended by the clock of the machine that the operator ran on.
    package typealias Read = SampledSpan.Sample

    /// The last read whose revision certainly existed at that time.
    package let before: Read
    /// The next read with a different revision. The revisions between the two may have existed too.
    /// Nil if nothing has changed since.
    package let after: Read?
    /// Nothing was read for a while, in which the revision changed, so it is only a lower bound.
    package var isRough = false
}

extension BackupSeries {
    /// Finds the revision that a timeline was at.
    ///
    /// - Parameter known: Reads by the delta log's writer. An idle cluster stores no segments, so
    ///   the store may lack them.
    package func moment(
        at time: Timestamp,
        of timelineName: String,
        in contents: Contents,
        _ ring: KeyRing,
        known: [RevisionBounds.Read] = []
    ) throws(StoreError) -> RevisionBounds {
        let fulls = contents.trusted.filter { $0.timelineName == timelineName }
        if let full = fulls.last(where: { $0.time == time }) { return RevisionBounds(full) }
        var parts = Array(contents.segments(of: timelineName))
        // Sorting copies the log, and only overlapping segments need it.
        if zip(parts, parts.dropFirst()).contains(where: { $0.last > $1.last }) {
            parts.sort { $0.last < $1.last }
        }
        let reads = known + contents.reads(of: timelineName)
        var refusal: StoreError?
        let spanning = BackupSeries.positions(of: time, among: parts)
        let stepped = BackupSeries.positionsAfterStep(of: time, among: parts, known)
        for index in spanning + stepped.filter({ !spanning.contains($0) }) {
            do throws(StoreError) {
                let found =
                    if index < parts.count {
                        try moment(at: time, in: parts[index], among: parts, reads, ring)
                    } else {
                        try moment(at: time, after: parts.last, reads, known: known, fulls)
                    }
                // The last read may be slightly older than the oldest backup.
                let revision = found.before.revision
                guard let full = fulls.first(where: { $0.time <= time && $0.revision > revision }),
                    contents.base(for: revision, in: timelineName) == nil
                else { return found }
                return RevisionBounds(full)
            } catch {
                // If the clock was set back, the time occurs in two segments, and perhaps only one
                // needs a removed key.
                guard error.kind == .notFound || error.kind == .misconfigured else { throw error }
                refusal = refusal ?? error
            }
        }
        // Commands print a backup's time in whole seconds.
        if let full = fulls.first(where: { $0.time.seconds == time.seconds }) {
            return RevisionBounds(full)
        }
        throw refusal ?? endOfLog(parts.last)
    }

    /// The indexes of the segments that span a time; `parts.count` stands for after all of them. If
    /// a clock was set there may be several, and the shortest, which is most exact, comes first.
    ///
    /// - Parameter parts: In the order of revisions.
    private static func positions(of time: Timestamp, among parts: [DeltaObject]) -> [Int] {
        func end(_ index: Int) -> Timestamp { index < parts.count ? parts[index].time : time }
        func span(_ index: Int) -> Duration {
            index == 0 ? .seconds(1 << 40) : end(index).since(end(index - 1))
        }
        let spanning = (0...parts.count).filter { (index: Int) in
            end(index) >= time && (index == 0 || end(index - 1) < time)
        }
        return spanning.sorted { span($0) < span($1) }
    }

    /// A segment during which the clock was set back has times that its neighbours' names do not
    /// span. Its own name shows the step, or else a read that the writer remembers.
    private static func positionsAfterStep(
        of time: Timestamp,
        among parts: [DeltaObject],
        _ known: [RevisionBounds.Read]
    ) -> [Int] {
        var found = parts.indices.dropFirst().reversed().filter {
            time <= parts[$0].time && parts[$0].time < parts[$0 - 1].time
        }
        guard let read = known.newest(by: time) else { return found }
        let later = parts.indices.filter {
            parts[$0].last >= read.revision && parts[$0].time >= time
        }
        found.insert(contentsOf: (later + [parts.count]).prefix(2), at: 0)
        return found
    }

    private func moment(
        at time: Timestamp,
        in part: DeltaObject,
        among parts: [DeltaObject],
        _ reads: [RevisionBounds.Read],
        _ ring: KeyRing
    ) throws(StoreError) -> RevisionBounds {
        let moments = try delta(part, ring).moments
        guard moments.allSatisfy({ $0.ended >= 0 }) else {
            throw StoreError(.damaged, "segment \(part.fileName) has invalid timestamps")
        }
        // If the clock was set back, a time occurs twice and the last occurrence counts. The status
        // reports the end of the log as the time at which its read began.
        let limit = time.milliseconds
        let last = moments.lastIndex { $0.ended <= limit || $0.begun == limit }
        let rest = moments.dropFirst(last.map { $0 + 1 } ?? 0).map { RevisionBounds.Read($0) }
        let previous = parts.last { $0.last < part.first && $0.time <= time }
        var before = last.map { RevisionBounds.Read(moments[$0]) } ?? previous?.end
        let hasPredecessor = parts.contains { $0.first < part.first && $0.last >= part.first - 1 }
        let followsGap = last == nil && !hasPredecessor
        if let after = rest.first,
            followsGap || before.map({ SampledSpan.mapsTimes(from: $0, to: after) }) != true
        {
            // The writer was not reading then, but a backup may have been taken.
            let others = reads.filter { $0.revision <= (followsGap ? part.last : after.revision) }
            before = (others + [before].compactMap(\.self)).newest(by: time) ?? before
        }
        guard let before else {
            let since = rest.first?.time ?? part.time
            throw StoreError(.notFound, "the delta log of \(cluster) starts at \(since)")
        }
        if followsGap, before.revision < part.first - 1 {
            // The last revision before the gap may be far older than the one at that time.
            throw StoreError(.notFound, DeltaGap.describe((before.revision + 1)...(part.first - 1)))
        }
        guard rest.first?.revision == before.revision else {
            return try RevisionBounds(at: time, between: before, and: rest.first)
        }
        // Nothing changed between the two reads.
        let next =
            rest.first { $0.revision > before.revision }
            ?? parts.first { $0.first > before.revision }?.end
        return RevisionBounds(before: .init(revision: before.revision, time: time), after: next)
    }

    /// For a time after the last segment.
    private func moment(
        at time: Timestamp,
        after last: DeltaObject?,
        _ reads: [RevisionBounds.Read],
        known: [RevisionBounds.Read],
        _ fulls: [Backup]
    ) throws(StoreError) -> RevisionBounds {
        guard let before = (reads + [last?.end].compactMap(\.self)).newest(by: time) else {
            throw endOfLog(last)
        }
        if reads.contains(where: { $0.time >= time && $0.revision == before.revision }) {
            return RevisionBounds(before: .init(revision: before.revision, time: time), after: nil)
        }
        // A writer that has just started may be catching up with a full backup.
        let after = known.first { read in
            read.time >= time && read.revision > before.revision
                && fulls.contains { $0.revision >= read.revision }
        }
        guard let after else { throw endOfLog(last) }
        return try RevisionBounds(at: time, between: before, and: after)
    }

    private func endOfLog(_ last: DeltaObject?) -> StoreError {
        let what = last.map { "ends at \($0.time), at revision \($0.last)" } ?? "is empty"
        return StoreError(.notFound, "the delta log of \(cluster) \(what)")
    }
}

extension BackupSeries.Contents {
    /// The times and revisions that a timeline's backups and origins provide. A backup counts from
    /// its start time.
    fileprivate func reads(of timelineName: String) -> [RevisionBounds.Read] {
        var reads = trusted.filter { $0.timelineName == timelineName && $0.isAstray != true }
            .map { RevisionBounds.Read(revision: $0.revision, time: $0.time) }
        for origin in origins.values {
            if origin.timeline.description == timelineName, origin.firstRevision > 0 {
                reads.append(.init(revision: origin.firstRevision, time: origin.began))
            }
            // Such timelines start from the last saved revision of their parent.
            if origin.cause == .promotion || origin.cause == .recovery, let parent = origin.parent,
                parent.timeline.description == timelineName,
                parent.revision == end(of: timelineName)
            {
                reads.append(.init(revision: parent.revision, time: origin.began))
            }
        }
        return reads
    }
}

extension RevisionBounds {
    fileprivate init(_ backup: Backup) {
        self.init(before: Read(revision: backup.revision, time: backup.time), after: nil)
    }

    /// Throws if the reads are too far apart to determine the revision.
    fileprivate init(at time: Timestamp, between before: Read, and after: Read?) throws(StoreError)
    {
        if let after, before.time < time, !SampledSpan.mapsTimes(from: before, to: after) {
            throw StoreError(
                .notFound,
                "the delta log has no timestamps between \(before.time) (revision "
                    + "\(before.revision)) and \(after.time) (revision \(after.revision))",
                remedy: "specify a revision instead"
            )
        }
        self.init(before: before, after: after)
        guard let after, after.revision > before.revision else { return }
        isRough = time.since(before.time) > .seconds(3)
    }
}

extension [RevisionBounds.Read] {
    fileprivate func newest(by time: Timestamp) -> RevisionBounds.Read? {
        filter { $0.time <= time }.max { ($0.revision, $0.time) < ($1.revision, $1.time) }
    }
}

extension DeltaObject {
    fileprivate var end: RevisionBounds.Read { .init(revision: last, time: time) }
}

extension BackupSeries {
    /// Bounds the time at which a revision was written, by the operator's clock: it did not exist
    /// at `notBefore` and did at `notAfter`. Nil if there were no such reads.
    ///
    /// - Parameter part: The segment that contains the revision.
    package func times(
        of revision: Int64,
        in part: DeltaObject,
        _ ring: KeyRing
    ) throws(StoreError) -> (notBefore: Timestamp, notAfter: Timestamp)? {
        let moments = try delta(part, ring).moments
        guard let later = moments.firstIndex(where: { $0.revision >= revision }), later > 0 else {
            return nil
        }
        return (
            Timestamp(milliseconds: moments[later - 1].begun),
            Timestamp(milliseconds: moments[later].ended)
        )
    }
}

extension RevisionBounds.Read {
    package init(_ moment: Moment) {
        self.init(revision: moment.revision, time: Timestamp(milliseconds: moment.ended))
    }
}
