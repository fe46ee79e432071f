package import ClusterAPI
import ClusterModel

/// The data behind the page: the latest overview, and each cluster's recent samples and events. Its
/// size is bounded by the number of clusters.
package struct StatusHistory: Sendable {
    struct Sample: Sendable {
        let time: Timestamp
        let incarnation: Int
        /// Nil while no member serves.
        let revision: Int64?
        let size: Int64?
    }

    /// How often an overview should be recorded.
    package static let interval = Duration.seconds(5)
    /// After this long without an overview, the page warns and the plots have a gap.
    static let staleSeconds: Int64 = 30
    private static let maxSeconds: Int64 = 3600
    private static let maxSamples = 720
    private static let maxEvents = 30

    private(set) var overview: Overview?
    /// Why the last attempt to read an overview failed.
    private(set) var failure: String?
    /// Oldest first.
    private(set) var samples: [ClusterName: [Sample]] = [:]
    /// Oldest first, by `Event.cluster`.
    private(set) var events: [String: [Event]] = [:]
    private var digests: [String: EventDigest] = [:]
    private let start: Timestamp?

    /// - Parameter start: Earlier events are ignored. A stored event may be from a release that did
    ///   not mark its quotations, which the page could then not withhold.
    package init(eventsSince start: Timestamp? = nil) {
        self.start = start
    }

    /// Also forgets the clusters that no longer exist.
    package mutating func record(_ overview: Overview) {
        let now = overview.time
        var current: [ClusterName: [Sample]] = [:]
        for cluster in overview.clusters {
            // Samples are in the future after the clock was set back.
            var kept = samples[cluster.name, default: []].filter { sample in
                sample.time < now && now.seconds - sample.time.seconds <= Self.maxSeconds
            }
            let status = cluster.status
            // A restore or recovery raises the revision by a billion, which would flatten the plot.
            if kept.last?.incarnation != status.incarnation { kept = [] }
            kept.append(
                Sample(
                    time: now,
                    incarnation: status.incarnation,
                    revision: status.revision,
                    size: status.dbSize
                )
            )
            current[cluster.name] = Array(kept.suffix(Self.maxSamples))
        }
        let names = Set(overview.clusters.map { $0.name.description })
        events = events.filter { names.contains($0.key) }
        digests = digests.filter { names.contains($0.key) }
        samples = current
        failure = nil
        self.overview = overview
    }

    package mutating func record(_ event: Event) {
        if let start, event.time.seconds < start.seconds { return }
        guard let shown = digests[event.cluster, default: EventDigest()].add(event) else { return }
        var kept = events[event.cluster, default: []]
        if event.count > 1 { kept.removeAll { $0.repeats(shown) } }
        kept.append(shown)
        events[event.cluster] = Array(kept.suffix(Self.maxEvents))
    }

    /// Keeps the previous overview, which the page then shows below the error.
    package mutating func recordFailure(_ message: String) {
        failure = message
    }
}
