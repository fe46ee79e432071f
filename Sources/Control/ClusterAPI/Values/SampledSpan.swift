/// The newest part of a delta log in which every time maps to a revision. Its ends are samples of
/// the cluster's revision, because a time maps to a revision only near a sample (the "Observed
/// times" safety rule).
package struct SampledSpan: Hashable, Sendable, Codable {
    package typealias Sample = BackupStatus.Recoverable.Point

    package private(set) var first: Sample
    package private(set) var last: Sample

    /// Extends `earlier` to this sample, or starts a new span if the times in between cannot be
    /// mapped to revisions.
    package init(_ sample: Sample, after earlier: SampledSpan?) {
        (first, last) = (sample, sample)
        guard let earlier else { return }
        if sample.revision < earlier.last.revision {
            // The saved segments have not caught up with the last sample yet.
            (first, last) = (earlier.first, earlier.last)
        } else if sample.time >= earlier.first.time, Self.mapsTimes(from: earlier.last, to: sample)
        {
            first = earlier.first
        }
    }

    /// Whether the revision of `before` may be used for every time up to `after`.
    package static func mapsTimes(from before: Sample, to after: Sample) -> Bool {
        after.revision <= before.revision || after.time.since(before.time) <= .seconds(60)
    }
}
