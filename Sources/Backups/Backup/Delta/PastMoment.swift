package import ClusterAPI
import EtcdProto

/// What is known of the revision that a cluster was at, at a certain time (safety rule 24).
package struct PastMoment: Hashable, Sendable {
    /// A read, and when it had ended by the clock of the machine that the operator ran on.
    package struct Read: Hashable, Sendable {
        package let revision: Int64
        package let time: Timestamp
    }

    /// The last of which it is known that its revision was there at that time.
    package let before: Read
    /// The next that has another: the revisions between the two may have been there as well. Nil
    /// where nothing has changed since.
    package let after: Read?
}

extension BackupSeries {
    /// Two reads that are further apart leave too much open: a revision has to be named instead.
    package static let longestDoubt = Duration.seconds(60)

    /// Finds the revision that a life of the cluster was at.
    ///
    /// - Parameter known: All that there was at this time is in the log, though nothing may have
    ///   changed since its last part.
    package func moment(
        at time: Timestamp,
        of lineage: String,
        in contents: Contents,
        _ ring: KeyRing,
        known: Timestamp? = nil
    ) throws(StoreError) -> PastMoment {
        let parts = contents.deltas.filter { $0.lineage == lineage }.sorted { $0.last < $1.last }
        guard let part = BackupSeries.part(at: time, in: parts) else {
            return try rest(at: time, of: lineage, after: parts.last, in: contents, known)
        }
        let delta = try delta(part, ring)
        let limit = time.milliseconds
        guard delta.moments.allSatisfy({ $0.ended >= 0 }) else {
            throw StoreError(.damaged, "segment \(part.fileName) has invalid timestamps")
        }
        // Where the clock was set back a time has come twice: the last time counts.
        let last = delta.moments.lastIndex { $0.ended <= limit }
        let rest = delta.moments[(last.map { $0 + 1 } ?? 0)...]
        let after = rest.first
        // Whoever began to look anew does not know what was before: the part before does.
        let previous = parts.last { $0.last < part.first && $0.time <= time }
        let hasPredecessor = parts.contains { $0.first < part.first && $0.last >= part.first - 1 }
        if last == nil, !hasPredecessor, let previous {
            // The last revision before the gap may be far older than the one at that time.
            let missing = (previous.last + 1)...(part.first - 1)
            throw StoreError(.notFound, DeltaGap.describe(missing))
        }
        let before =
            last.map { PastMoment.Read(delta.moments[$0]) }
            ?? previous.map { PastMoment.Read(revision: $0.last, time: $0.time) }
        guard let before else {
            let since = Timestamp(milliseconds: after?.ended ?? 0)
            throw StoreError(.notFound, "the delta log of \(cluster) starts at \(since)")
        }
        if after?.revision == before.revision {
            // Nothing changed from one look to the other: it was there at that time as well.
            let next =
                rest.first { $0.revision > before.revision }.map(PastMoment.Read.init)
                ?? parts.first { $0.first > before.revision }
                .map { PastMoment.Read(revision: $0.last, time: $0.time) }
            return PastMoment(before: .init(revision: before.revision, time: time), after: next)
        }
        let found = PastMoment(before: before, after: after.map(PastMoment.Read.init))
        if let after = found.after, after.revision > found.before.revision,
            after.time.since(found.before.time) > BackupSeries.longestDoubt
        {
            throw StoreError(
                .other,
                "the delta log has no timestamps between \(found.before.time) "
                    + "(revision \(found.before.revision)) "
                    + "and \(after.time) (revision \(after.revision))",
                remedy: "specify a revision instead"
            )
        }
        return found
    }

    /// The part that tells of a time; nil: it is after all of them. Where a clock was set the time
    /// may have come in several, and the one that tells of the shortest time is the most exact.
    ///
    /// - Parameter parts: In the order of revisions.
    private static func part(at time: Timestamp, in parts: [DeltaObject]) -> DeltaObject? {
        func span(_ index: Int) -> Duration {
            index == 0 ? .seconds(1 << 40) : parts[index].time.since(parts[index - 1].time)
        }
        let telling = parts.indices.filter { index in
            parts[index].time >= time && (index == 0 || parts[index - 1].time < time)
        }
        guard let best = telling.min(by: { span($0) < span($1) }), let last = parts.last else {
            return nil
        }
        let isAfterAll = last.time < time && time.since(last.time) < span(best)
        return isAfterAll ? nil : parts[best]
    }

    /// The same where nothing has changed since what was saved last: a part of the log, or a full
    /// backup that it has begun anew with.
    private func rest(
        at time: Timestamp,
        of lineage: String,
        after last: DeltaObject?,
        in contents: Contents,
        _ known: Timestamp?
    ) throws(StoreError) -> PastMoment {
        guard let known, known >= time else {
            let what =
                last.map { "ends at \($0.time), at revision \($0.last)" }
                ?? "is empty"
            throw StoreError(.notFound, "the delta log of \(cluster) \(what)")
        }
        var newest = last.map { PastMoment.Read(revision: $0.last, time: $0.time) }
        for full in contents.kept where full.lineage == lineage && full.time <= known {
            guard full.revision > newest?.revision ?? 0 else { continue }
            // It has the time of its beginning, and its last revisions may be younger.
            let surely = full.time.advanced(by: BackupSeries.longestDoubt)
            newest = PastMoment.Read(revision: full.revision, time: surely)
        }
        guard let newest, newest.time <= time else {
            throw StoreError(
                .notFound,
                "the delta log of \(cluster) does not cover \(time)",
                remedy: "specify a revision or a backup instead"
            )
        }
        return PastMoment(before: .init(revision: newest.revision, time: time), after: nil)
    }
}

extension BackupSeries {
    /// Between which two times a revision was written, by the clock of the operator's machine: it
    /// was not there yet at the first, and was at the second. Nil where nobody had looked.
    ///
    /// - Parameter part: The one that has it.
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

extension PastMoment.Read {
    fileprivate init(_ moment: Moment) {
        self.init(revision: moment.revision, time: Timestamp(milliseconds: moment.ended))
    }
}
