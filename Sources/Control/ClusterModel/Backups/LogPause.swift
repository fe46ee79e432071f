package import ClusterAPI

/// The revisions that the operator saw while no job wrote the delta log, as during a drain. The
/// next job saves them with the changes, so that times in the pause can be restored too.
package struct LogPause: Hashable, Sendable, Codable {
    package let timelineName: String
    /// `LogObservation.sampled` as last reported, which a new work volume lacks.
    package private(set) var sampled: SampledSpan?
    /// Oldest first. Each revision existed at its time.
    package private(set) var samples: [SampledSpan.Sample] = []

    /// How long the revision is sampled every second.
    package static let longest = Duration.seconds(900)
    private static let mostSamples = 1_000

    package init(timelineName: String) {
        self.timelineName = timelineName
    }

    package mutating func add(_ sample: SampledSpan.Sample) {
        if let last = samples.last {
            guard sample.revision >= last.revision, sample.time > last.time else { return }
            // Only the ends of a run matter, and two samples a second are enough.
            if let before = samples.dropLast().last,
                before.revision == sample.revision || sample.time.since(before.time) < .seconds(1)
            {
                samples.removeLast()
            }
        }
        if samples.count < Self.mostSamples { samples.append(sample) }
    }

    /// Drops what a running job has saved.
    package mutating func follow(_ log: LogObservation) {
        sampled = log.sampled ?? sampled
        if let time = log.time { samples.removeAll { $0.time <= time } }
    }

    /// The samples between the last saved revision and a job's first read.
    package func samples(from saved: Int64, before read: SampledSpan.Sample) -> [SampledSpan.Sample]
    {
        samples.filter {
            $0.revision >= saved && $0.revision <= read.revision && $0.time < read.time
        }
    }
}
