import ClusterAPI

/// Finds segments that a store lists but does not return, for example because their permissions or
/// the store's encryption key have changed.
package struct SegmentCheck: Sendable {
    /// `Contents.unreadableDeltas` of an earlier check.
    private let known: [String: String]
    private let reads: Bool

    /// How many of the newest segments are read, and how many of the older ones. A day has
    /// thousands.
    private static let sampleSize = 50
    /// The start of a segment shows that it can be read.
    private static let sampledBytes = 16 << 10
    /// Limits the state file and the output.
    private static let maxReported = 20

    /// - Parameter reads: False to only apply `known`.
    package init(known: [String: String]? = nil, reads: Bool) {
        self.known = known ?? [:]
        self.reads = reads
    }

    /// Moves unreadable segments to `damagedDeltas`, where they count as a gap.
    func apply(
        to contents: inout BackupSeries.Contents,
        of series: BackupSeries
    ) throws(StoreError) {
        if known.isEmpty, !reads { return }
        func location(_ segment: DeltaObject) -> String {
            "\(series.store.place)/\(series.name(of: segment))"
        }
        var candidates = contents.deltas.filter { !known.isEmpty && known[location($0)] != nil }
        if reads, let latest = contents.backup("latest") {
            let needed = contents.deltas(after: latest).filter { known[location($0)] == nil }
            candidates += needed.suffix(Self.sampleSize)
            let older: [DeltaObject] = Array(needed.dropLast(Self.sampleSize))
            candidates += Self.sample(of: older, at: series.now())
        }
        var found: Set<DeltaObject> = []
        let reader = series.readingAhead(candidates, limit: Self.sampledBytes)
        for segment in candidates where found.count < Self.maxReported {
            let problem = reads ? try problem(of: segment, in: reader) : known[location(segment)]
            guard let problem else { continue }
            contents.unreadableDeltas[location(segment)] = problem
            contents.damagedDeltas.append(segment)
            found.insert(segment)
        }
        contents.deltas.extract { found.contains($0) }
    }

    /// A sample that changes with the time. It draws no random numbers, so a simulation repeats it.
    private static func sample(of segments: [DeltaObject], at time: Timestamp) -> [DeltaObject] {
        let odd: UInt64 = 0x9E37_79B9_7F4A_7C15
        let salt: UInt64 = UInt64(truncatingIfNeeded: time.milliseconds) &* odd
        func rank(_ segment: DeltaObject) -> UInt64 { (segment.digest ^ salt) &* odd }
        return Array(segments.sorted { rank($0) < rank($1) }.prefix(sampleSize))
    }

    private func problem(
        of segment: DeltaObject,
        in series: BackupSeries
    ) throws(StoreError) -> String? {
        do throws(StoreError) {
            try series.store.read(series.name(of: segment)) { _ in false }
            return nil
        } catch {
            // These errors concern the whole store, not one object.
            if error.kind == .unavailable || error.kind == .misconfigured { throw error }
            // It was pruned after the listing.
            if error.kind == .notFound { return nil }
            let revisions = "revisions \(segment.first) to \(segment.last)"
            if error.kind == .damaged { return "the segment with \(revisions) is lost: \(error)" }
            return "the segment with \(revisions) cannot be read: \(error)"
        }
    }
}
