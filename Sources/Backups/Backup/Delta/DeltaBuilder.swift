package import EtcdProto

/// Puts deltas together from what a watch on every key tells (safety rule 26).
///
/// One ends where a linearizable read has been: at its end all that the cluster held at a certain
/// time is in the store.
package struct DeltaBuilder: Sendable {
    /// Why the log cannot go on: a full backup has to come first.
    package enum Flaw: Error, Hashable, Sendable, CustomStringConvertible {
        /// Revisions are missing between the two.
        case gap(expected: Int64, found: Int64)
        /// Somebody else answers.
        case foreign(UInt64)
        /// The revision that is wanted next is gone from the cluster.
        case compacted(Int64)
        /// It has more changes than a part of the log can hold.
        case tooLarge(Int64)

        package var description: String {
            switch self {
            case .gap(let expected, let found):
                "expected revision \(expected) from the watch, got \(found)"
            case .foreign(let id):
                "the watch response is from another cluster, ID \(String(id, radix: 16))"
            case .compacted(let revision):
                "revision \(revision) was compacted before it was backed up"
            case .tooLarge(let revision):
                "revision \(revision) is too large for a delta log segment"
            }
        }
    }

    private let clusterID: UInt64
    /// The first revision of the next delta.
    package private(set) var first: Int64
    /// Whole revisions, from `first` on.
    private var events: [Event] = []
    /// An answer of which the rest is still to come.
    private var fragments: [Event] = []
    private var moments: [Moment] = []
    private var terms: [Int64: Int64] = [:]
    /// Of keys and values.
    package private(set) var byteCount = 0

    /// - Parameter first: The first revision that is not saved yet.
    package init(of clusterID: UInt64, from first: Int64) {
        self.clusterID = clusterID
        self.first = first
    }

    /// The last revision that is known whole.
    package var last: Int64 { events.last?.kv.modRevision ?? first - 1 }

    /// Leases whose terms nobody has told yet, in order.
    package var unknownLeases: [Int64] {
        Set(events.map(\.kv.lease)).filter { $0 != 0 && terms[$0] == nil }.sorted()
    }

    package mutating func add(_ answer: WatchResponse) throws(Flaw) {
        guard answer.header.clusterID == clusterID else { throw .foreign(answer.header.clusterID) }
        if answer.compactRevision != 0 { throw .compacted(first) }
        fragments += answer.events
        // One answer may be of a thousand revisions. Only of the last one more can come.
        let newest = fragments.last?.kv.modRevision
        let before = fragments.lastIndex { $0.kv.modRevision != newest }.map { $0 + 1 } ?? 0
        let count = answer.fragment ? before : fragments.count
        var previous = last
        for (position, event) in fragments[..<count].enumerated() {
            let revision = event.kv.modRevision
            // Several changes may be of one revision, but all of those come together.
            guard revision == previous + 1 || position > 0 && revision == previous else {
                throw .gap(expected: previous + 1, found: revision)
            }
            previous = revision
            byteCount += event.kv.key.count + event.kv.value.count
        }
        events += fragments[..<count]
        fragments.removeFirst(count)
        let size = fragments.reduce(0) { $0 + DeltaBuilder.size(of: $1) }
        guard size <= DeltaBuilder.largestRevision else { throw .tooLarge(last + 1) }
    }

    /// Takes note of a linearizable read.
    package mutating func add(_ moment: Moment) {
        // While nothing changes the first and the last say all.
        let isBetween =
            moments.count >= 2
            && moments.suffix(2).allSatisfy { $0.revision == moment.revision }
        if isBetween { moments.removeLast() }
        moments.append(moment)
    }

    package mutating func add(_ term: LeaseTerm) { terms[term.id] = term.ttl }

    /// Bytes of keys and values in one delta, unless a single revision has more.
    private static let mostBytes = 32 << 20
    /// Bytes of a single revision.
    private static let largestRevision = 128 << 20

    /// In memory and on the wire, about.
    private static func size(of event: Event) -> Int {
        event.kv.key.count + event.kv.value.count + 64
    }

    /// All up to the newest read whose revision has come, or the first part of that where it is too
    /// much; nil while there is nothing new.
    package mutating func cut() -> Delta? {
        var end = moments.lastIndex { $0.revision <= last }
        var target = end.map { moments[$0].revision } ?? 0
        // It still catches up with the cluster: no read is of a revision that has come.
        if target < first, byteCount > DeltaBuilder.mostBytes { target = last }
        // What has a lease is saved with its term.
        let unknown = events.first { $0.kv.lease != 0 && terms[$0.kv.lease] == nil }
        if let revision = unknown?.kv.modRevision { target = min(target, revision - 1) }
        guard target >= first else { return nil }
        var size = 0
        for event in events {
            let revision = event.kv.modRevision
            size += event.kv.key.count + event.kv.value.count
            if revision > target { break }
            if size > DeltaBuilder.mostBytes, revision > first {
                target = revision - 1
                break
            }
        }
        if end.map({ moments[$0].revision }) != target {
            end = moments.firstIndex { $0.revision >= target }
        }
        guard let end else { return nil }
        var delta = Delta()
        delta.clusterID = clusterID
        delta.first = first
        delta.last = target
        delta.moments = Array(moments[...end])
        let count = events.firstIndex { $0.kv.modRevision > delta.last } ?? events.count
        delta.events = Array(events[..<count])
        delta.leases = Set(delta.events.map(\.kv.lease)).sorted().compactMap { id in
            guard let ttl = terms[id] else { return nil }
            var term = LeaseTerm()
            term.id = id
            term.ttl = ttl
            return term
        }
        events.removeFirst(count)
        // The next one begins with the last time at which none of it was there.
        moments.removeFirst(end)
        first = delta.last + 1
        byteCount = events.reduce(0) { $0 + $1.kv.key.count + $1.kv.value.count }
        let present = Set(events.map(\.kv.lease))
        terms = terms.filter { present.contains($0.key) }
        return delta
    }
}
