package import EtcdProto

/// Builds delta log segments from a watch on all keys (safety rule 26).
///
/// A segment ends at the revision of a linearizable read, so the log up to its end holds everything
/// that the cluster had at a known time.
package struct DeltaBuilder: Sendable {
    /// Why the log cannot continue until a full backup is taken.
    package enum Discontinuity: Error, Hashable, Sendable, CustomStringConvertible {
        case gap(expected: Int64, found: Int64)
        /// The response came from the cluster with this different ID.
        case foreign(UInt64)
        /// The next revision needed has been compacted.
        case compacted(Int64)
        /// This revision has more changes than a segment can hold.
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
    /// The events of complete revisions, from `first` on.
    private var events: [Event] = []
    /// The events of a fragmented response that is still incomplete.
    private var fragments: [Event] = []
    private var moments: [Moment] = []
    private var terms: [Int64: Int64] = [:]
    /// The size of the buffered keys and values.
    package private(set) var byteCount = 0

    /// - Parameter first: The first revision that is not saved yet.
    package init(of clusterID: UInt64, from first: Int64) {
        self.clusterID = clusterID
        self.first = first
    }

    /// The last revision that has been received completely.
    package var last: Int64 { events.last?.kv.modRevision ?? first - 1 }

    /// The leases whose TTL is not known yet, sorted.
    package var unknownLeases: [Int64] {
        Set(events.map(\.kv.lease)).filter { $0 != 0 && terms[$0] == nil }.sorted()
    }

    package mutating func add(_ answer: WatchResponse) throws(Discontinuity) {
        guard answer.header.clusterID == clusterID else { throw .foreign(answer.header.clusterID) }
        if answer.compactRevision != 0 { throw .compacted(first) }
        fragments += answer.events
        // One response may cover a thousand revisions, of which only the last can be incomplete.
        let newest = fragments.last?.kv.modRevision
        let before = fragments.lastIndex { $0.kv.modRevision != newest }.map { $0 + 1 } ?? 0
        let count = answer.fragment ? before : fragments.count
        var previous = last
        for (position, event) in fragments[..<count].enumerated() {
            let revision = event.kv.modRevision
            // Several events may share a revision, but they all arrive together.
            guard revision == previous + 1 || position > 0 && revision == previous else {
                throw .gap(expected: previous + 1, found: revision)
            }
            previous = revision
            byteCount += event.kv.key.count + event.kv.value.count
        }
        events += fragments[..<count]
        fragments.removeFirst(count)
        let size = fragments.reduce(0) { $0 + DeltaBuilder.size(of: $1) }
        guard size <= DeltaBuilder.maxRevisionBytes else { throw .tooLarge(last + 1) }
    }

    /// Records a linearizable read.
    package mutating func add(_ moment: Moment) {
        // Of a run of reads with the same revision, only the first and the last matter.
        let isBetween =
            moments.count >= 2
            && moments.suffix(2).allSatisfy { $0.revision == moment.revision }
        if isBetween { moments.removeLast() }
        moments.append(moment)
    }

    package mutating func add(_ term: LeaseTerm) { terms[term.id] = term.ttl }

    /// Lets `cut` return every complete revision, although no further read or TTL will come.
    ///
    /// - Parameter time: In milliseconds; all events had arrived by then.
    package mutating func finish(at time: Int64, leaseTTL: Int64) {
        for lease in unknownLeases { terms[lease] = leaseTTL }
        // The cluster had at most `last` when that read began, and at least `last` at `time`.
        guard let index = moments.lastIndex(where: { $0.revision <= last }),
            moments[index].revision < last
        else { return }
        var end = moments[index]
        (end.revision, end.ended) = (last, time)
        moments = moments[...index] + [end]
    }

    /// Bytes of keys and values in one delta, unless a single revision has more.
    private static let maxBytes = 32 << 20
    private static let maxRevisionBytes = 128 << 20

    /// The approximate size of an event, in memory and on the wire.
    private static func size(of event: Event) -> Int {
        event.kv.key.count + event.kv.value.count + 64
    }

    /// Removes and returns the events up to the newest read whose revision has arrived, or a prefix
    /// of them if they are too large. Nil if there is nothing new.
    package mutating func cut() -> Delta? {
        var end = moments.lastIndex { $0.revision <= last }
        var target = end.map { moments[$0].revision } ?? 0
        // The watch is still catching up, and has not reached the revision of any read.
        if target < first, byteCount > DeltaBuilder.maxBytes { target = last }
        // A key with a lease is saved only together with the lease's TTL.
        let unknown = events.first { $0.kv.lease != 0 && terms[$0.kv.lease] == nil }
        if let revision = unknown?.kv.modRevision { target = min(target, revision - 1) }
        guard target >= first else { return nil }
        var size = 0
        for event in events {
            let revision = event.kv.modRevision
            size += event.kv.key.count + event.kv.value.count
            if revision > target { break }
            if size > DeltaBuilder.maxBytes, revision > first {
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
        // The next segment starts with the last read that preceded all of its changes.
        moments.removeFirst(end)
        first = delta.last + 1
        byteCount = events.reduce(0) { $0 + $1.kv.key.count + $1.kv.value.count }
        let present = Set(events.map(\.kv.lease))
        terms = terms.filter { present.contains($0.key) }
        return delta
    }
}
