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
        /// Two jobs died before they had saved this revision.
        case killed(Int64)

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
            case .killed(let revision):
                "the writer was killed twice at revision \(revision), probably for lack of memory"
            }
        }
    }

    /// The events of one revision.
    private struct Changes {
        var events = EventList()
        var leases: Set<Int64> = []
    }

    private let clusterID: UInt64
    /// The first revision of the next delta.
    package private(set) var first: Int64
    /// The complete revisions, from `first` on.
    private var revisions: [Changes] = []
    /// The next revision, while further fragments may have more of it.
    private var open: Changes?
    private var moments: [Moment] = []
    private var terms: [Int64: Int64] = [:]
    private var unknown: Set<Int64> = []
    /// The encoded size of the complete revisions.
    package private(set) var byteCount = 0

    /// - Parameter first: The first revision that is not saved yet.
    package init(of clusterID: UInt64, from first: Int64) {
        self.clusterID = clusterID
        self.first = first
    }

    /// The last revision that has been received completely.
    package var last: Int64 { first + Int64(revisions.count) - 1 }

    /// The leases whose TTL is not known yet, sorted.
    package var unknownLeases: [Int64] { unknown.sorted() }

    package var hasUnknownLeases: Bool { !unknown.isEmpty }

    package mutating func add(_ answer: WatchResponse) throws(Discontinuity) {
        guard answer.header.clusterID == clusterID else { throw .foreign(answer.header.clusterID) }
        if answer.compactRevision != 0 { throw .compacted(first) }
        for event in answer.events {
            let (revision, lease) = (event.kv.modRevision, event.kv.lease)
            // Several events may share a revision, but they all arrive together.
            if revision != last + 1 { closeRevision() }
            guard revision == last + 1 else { throw .gap(expected: last + 1, found: revision) }
            if open == nil { open = Changes() }
            open?.events.append(event)
            if lease != 0 { open?.leases.insert(lease) }
        }
        guard open?.events.byteCount ?? 0 <= DeltaBuilder.maxRevisionBytes else {
            throw .tooLarge(last + 1)
        }
        // One response may cover a thousand revisions, of which only the last can be incomplete.
        if !answer.fragment { closeRevision() }
    }

    private mutating func closeRevision() {
        guard let changes = open.take() else { return }
        revisions.append(changes)
        byteCount += changes.events.byteCount
        for lease in changes.leases where terms[lease] == nil { unknown.insert(lease) }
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

    package mutating func add(_ term: LeaseTerm) {
        terms[term.id] = term.ttl
        unknown.remove(term.id)
    }

    /// Lets `cut` return every complete revision, although no further read or TTL will come.
    ///
    /// - Parameter time: In milliseconds; all events had arrived by then.
    package mutating func finish(at time: Int64, leaseTTL: Int64) {
        for lease in unknown { terms[lease] = leaseTTL }
        unknown = []
        // The cluster had at most `last` when that read began, and at least `last` at `time`.
        guard let index = moments.lastIndex(where: { $0.revision <= last }),
            moments[index].revision < last
        else { return }
        var end = moments[index]
        (end.revision, end.ended) = (last, time)
        moments = moments[...index] + [end]
    }

    /// Bytes of events in one delta, unless a single revision has more.
    private static let maxBytes = 32 << 20
    private static let maxRevisionBytes = 128 << 20

    /// Removes and returns the events up to the newest read whose revision has arrived, or a prefix
    /// of them if they are too large. Nil if there is nothing new.
    package mutating func cut() -> Delta? {
        var end = moments.lastIndex { $0.revision <= last }
        var target = end.map { moments[$0].revision } ?? 0
        // The watch is still catching up, and has not reached the revision of any read.
        if target < first, byteCount > DeltaBuilder.maxBytes { target = last }
        // A key with a lease is saved only together with the lease's TTL.
        if let waiting = revisions.firstIndex(where: { !$0.leases.isDisjoint(with: unknown) }) {
            target = min(target, first + Int64(waiting) - 1)
        }
        guard target >= first else { return nil }
        var size = 0
        for (position, changes) in revisions[...Int(target - first)].enumerated() {
            size += changes.events.byteCount
            if size > DeltaBuilder.maxBytes, position > 0 {
                target = first + Int64(position) - 1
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
        let count = Int(target - first) + 1
        var leases: Set<Int64> = []
        for changes in revisions[..<count] {
            delta.encodedEvents.append(contentsOf: changes.events)
            leases.formUnion(changes.leases)
        }
        delta.leases = leases.sorted().compactMap { id in
            guard let ttl = terms[id] else { return nil }
            var term = LeaseTerm()
            term.id = id
            term.ttl = ttl
            return term
        }
        revisions.removeFirst(count)
        // The next segment starts with the last read that preceded all of its changes.
        moments.removeFirst(end)
        first = delta.last + 1
        byteCount -= delta.encodedEvents.byteCount
        let present = Set(revisions.flatMap(\.leases))
        terms = terms.filter { present.contains($0.key) }
        return delta
    }
}
