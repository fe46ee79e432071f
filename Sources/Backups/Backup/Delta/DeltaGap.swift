/// Revisions at which a replay of the delta log stops, although later ones were saved.
package struct DeltaGap: Hashable, Sendable, CustomStringConvertible {
    /// Revisions that no usable segment holds.
    package let revisions: ClosedRange<Int64>
    /// The highest revision that is known to have been saved.
    package let lastSaved: Int64
    /// The first full backup after the gap. While there is none, a restore of `latest` stops here.
    package fileprivate(set) var closedBy: Backup?

    package var description: String {
        let gap = DeltaGap.describe(revisions)
        if let closedBy { return "\(gap), before backup \(closedBy.name)" }
        return "\(gap), so it cannot be replayed to revision \(lastSaved)"
    }

    static func describe(_ revisions: ClosedRange<Int64>) -> String {
        let (first, last) = (revisions.lowerBound, revisions.upperBound)
        let range = first == last ? "revision \(first)" : "revisions \(first) to \(last)"
        return "the delta log has a gap at \(range)"
    }
}

extension BackupSeries.Contents {
    /// The gap that stops a replay at `reached`, or nil if no later revision was saved.
    ///
    /// - Parameter uploaded: The last revision that the operator uploaded before the store was
    ///   listed. The store alone cannot show that its last segments are missing.
    package func gap(after reached: Int64, in timelineName: String, uploaded: Int64?) -> DeltaGap? {
        let lastSaved = max(segmentEnds(in: timelineName).max() ?? 0, uploaded ?? 0)
        guard lastSaved > reached else { return nil }
        let later = segments(of: timelineName).first { $0.first > reached + 1 }
        let resumes = later?.first ?? (lastSaved + 1)
        return DeltaGap(revisions: (reached + 1)...(resumes - 1), lastSaved: lastSaved)
    }

    /// The first gap after each full backup of a timeline, oldest first. Only the last can be open.
    ///
    /// - Parameter uploaded: See `gap(after:in:uploaded:)`.
    package func gaps(in timelineName: String, uploaded: Int64? = nil) -> [DeltaGap] {
        let fulls = trusted.filter { $0.timelineName == timelineName && $0.cause != .safety }
            .sorted { $0.revision < $1.revision }
        // Once the cluster has diverged from its log, their revisions cannot be compared.
        guard let newest = fulls.last, !fulls.contains(where: { $0.isAstray == true }) else {
            return []
        }
        let ends = segmentEnds(in: timelineName)
        var gaps: [DeltaGap] = []
        var reached: Int64 = 0
        let firstEnd = ends.min() ?? .max
        for (base, next) in zip(fulls, fulls.dropFirst()) where reached < next.revision {
            if next.revision < firstEnd { continue }
            if let omitted = omitted[timelineName], base.revision + 1 < omitted.before { continue }
            // Without any segment between two backups, the log was disabled or has been pruned.
            guard ends.contains(where: { base.revision < $0 && $0 <= next.revision }) else {
                continue
            }
            reached = replayEnd(from: base)
            // `uploaded` may be the revision of `next` while the log is still catching up with it.
            guard reached < next.revision,
                var found = gap(after: reached, in: timelineName, uploaded: nil)
            else { continue }
            found.closedBy = next
            gaps.append(found)
        }
        if let last = gap(after: replayEnd(from: newest), in: timelineName, uploaded: uploaded) {
            gaps.append(last)
        }
        return gaps
    }

    /// The last revision of each segment, damaged or not.
    private func segmentEnds(in timelineName: String) -> [Int64] {
        segments(of: timelineName).map(\.last)
            + damagedDeltas.filter { $0.timelineName == timelineName }.map(\.last)
    }
}

extension BackupSeries {
    /// Rereads the segments that are marked as damaged, and unmarks those that have been repaired.
    package func recheckDamagedSegments(_ ring: KeyRing) throws(StoreError) {
        for (_, copy, own) in reachable(in: try contents()) {
            for segment in own.damagedDeltas {
                // A segment that still cannot be read keeps its mark, and is reported as a gap.
                guard (try? copy.content(of: segment, ring)) != nil else { continue }
                try copy.store.remove(damageName(of: segment))
            }
        }
    }
}
