/// The newest stretch of a delta log in which every time maps to a revision (safety rule 24,
/// observed times). Its ends are reads of the cluster's revision.
package struct SampledSpan: Hashable, Sendable, Codable {
    package typealias Sample = BackupStatus.Recoverable.Point

    package private(set) var first: Sample
    package private(set) var last: Sample

    /// The span that ends with this sample. It starts there too if the times since the earlier
    /// span cannot be mapped.
    package init(_ sample: Sample, after earlier: SampledSpan?) {
        (first, last) = (sample, sample)
        guard let earlier else { return }
        if sample.revision < earlier.last.revision {
            // The segments are catching up with a read.
            (first, last) = (earlier.first, earlier.last)
        } else if sample.time >= earlier.first.time, Self.mapsTimes(from: earlier.last, to: sample)
        {
            first = earlier.first
        }
    }

    /// Whether the first sample may stand for all times up to the second.
    package static func mapsTimes(from before: Sample, to after: Sample) -> Bool {
        after.revision <= before.revision || after.time.since(before.time) <= .seconds(60)
    }
}
