import Backup
import ClusterAPI
import EtcdProto
import Foundation
import Storage
import StorageDoubles
import SwiftProtobuf
import TestKit
import Testing

/// How watch events become delta log segments in the backup store.
@Suite struct DeltaTests {
    private static func event(_ revision: Int64, _ key: String = "a") -> EtcdProto.Event {
        var event = EtcdProto.Event()
        event.kv.key = Data(key.utf8)
        event.kv.modRevision = revision
        return event
    }

    private static func answer(
        _ events: [EtcdProto.Event],
        isFragment: Bool = false,
        of cluster: UInt64 = 7
    ) -> WatchResponse {
        var answer = WatchResponse()
        answer.header.clusterID = cluster
        answer.events = events
        answer.fragment = isFragment
        return answer
    }

    private static func moment(_ revision: Int64, at time: Int64) -> Moment {
        var moment = Moment()
        (moment.revision, moment.begun, moment.ended) = (revision, time, time + 1)
        return moment
    }

    /// Safety rule 26: gapless delta log.
    @Test func `a delta segment ends at a fully received revision whose time is known`() throws {
        var builder = DeltaBuilder(of: 7, from: 5)
        #expect(builder.cut() == nil)
        try builder.add(Self.answer([Self.event(5), Self.event(6)]))
        #expect(builder.cut() == nil, "nobody knows when that was")
        try builder.add(Self.answer([Self.event(7), Self.event(7, "b")], isFragment: true))
        builder.add(Self.moment(7, at: 100))
        #expect(builder.cut() == nil, "the rest of revision 7 is to come")
        try builder.add(Self.answer([Self.event(7, "c"), Self.event(8)]))
        let cut = builder.cut()
        let delta = try #require(cut)
        #expect((delta.first, delta.last) == (5, 7))
        #expect(delta.events.map(\.kv.modRevision) == [5, 6, 7, 7, 7])
        builder.add(Self.moment(8, at: 200))
        let second = builder.cut()
        let next = try #require(second)
        #expect((next.first, next.last) == (8, 8))
        #expect(next.moments.map(\.revision) == [7, 8], "it was not there yet at the first")
    }

    @Test func `a revision of many fragments is encoded as protobuf would encode it`() throws {
        var builder = DeltaBuilder(of: 7, from: 5)
        let events = (0..<40_000).map { Self.event(5, "/invoices/\($0)") }
        for start in stride(from: 0, to: events.count, by: 10_000) {
            let part = Array(events[start..<start + 10_000])
            try builder.add(Self.answer(part, isFragment: start < 30_000))
        }
        builder.add(Self.moment(5, at: 100))
        let cut = builder.cut()
        let delta = try #require(cut)
        var message = DeltaMessage()
        (message.clusterID, message.first, message.last) = (7, 5, 5)
        (message.events, message.moments) = (events, delta.moments)
        let expected: [UInt8] = try message.serializedBytes()
        let isSame = try delta.serializedBytes() == expected
        let isReadBack = try Delta(serializedBytes: expected) == delta
        #expect(isSame && isReadBack && builder.byteCount == 0)
        #expect(throws: (any Error).self) { try Delta(serializedBytes: Array(expected[..<999])) }
    }

    /// Safety rule 26: gapless delta log.
    @Test
    func `building a delta segment fails on a revision gap, another cluster ID or a compaction`()
        throws
    {
        var builder = DeltaBuilder(of: 7, from: 5)
        #expect(throws: DeltaBuilder.Discontinuity.gap(expected: 5, found: 6)) {
            try builder.add(Self.answer([Self.event(6)]))
        }
        builder = DeltaBuilder(of: 7, from: 5)
        #expect(throws: DeltaBuilder.Discontinuity.foreign(8)) {
            try builder.add(Self.answer([Self.event(5)], of: 8))
        }
        var compacted = Self.answer([])
        compacted.compactRevision = 9
        #expect(throws: DeltaBuilder.Discontinuity.compacted(5)) { try builder.add(compacted) }
    }

    @Test func `a delta segment includes the TTLs of the leases that its events use`() throws {
        var builder = DeltaBuilder(of: 7, from: 5)
        var events = [Self.event(5), Self.event(6)]
        (events[0].kv.lease, events[1].kv.lease) = (11, 12)
        try builder.add(Self.answer(events))
        #expect(builder.unknownLeases == [11, 12])
        var term = LeaseTerm()
        (term.id, term.ttl) = (11, 60)
        builder.add(term)
        #expect(builder.unknownLeases == [12])
        builder.add(Self.moment(6, at: 1))
        // An event waits for its lease's TTL. Without it, the key would expire right after a
        // restore.
        let known = builder.cut()
        #expect(known?.last == 5 && known?.leases == [term])
        #expect(builder.cut() == nil)
        term.id = 12
        builder.add(term)
        #expect(builder.cut()?.leases == [term])
    }

    @Test
    func `when continuous backup stops, its last segment includes revisions not yet timestamped`()
        throws
    {
        var builder = DeltaBuilder(of: 7, from: 5)
        builder.add(Self.moment(4, at: 100))
        var events = [Self.event(5), Self.event(6), Self.event(7)]
        events[1].kv.lease = 11
        try builder.add(Self.answer(events, isFragment: true))
        builder.add(Self.moment(9, at: 200))
        #expect(builder.cut() == nil)
        builder.finish(at: 300, leaseTTL: 5)
        let cut = builder.cut()
        let delta = try #require(cut)
        #expect(delta.events.map(\.kv.modRevision) == [5, 6], "revision 7 may be incomplete")
        #expect(delta.leases.map(\.ttl) == [5])
        #expect(delta.moments.map(\.revision) == [4, 6])
        #expect(delta.moments.last?.begun == 100 && delta.moments.last?.ended == 300)
        #expect(builder.cut() == nil)
    }

    @Test
    func `stopping continuous backup does not change the last revision's recorded timestamp`()
        throws
    {
        var builder = DeltaBuilder(of: 7, from: 5)
        try builder.add(Self.answer([Self.event(5)]))
        builder.add(Self.moment(5, at: 100))
        builder.finish(at: 300, leaseTTL: 5)
        #expect(builder.cut()?.moments == [Self.moment(5, at: 100)])
    }

    /// A store with full backups at the revisions `fulls`, and delta segments that cover `parts`.
    private static func contents(
        fulls: [Int64],
        _ parts: [ClosedRange<Int64>]
    ) throws -> BackupSeries.Contents {
        var contents = BackupSeries.Contents()
        contents.backups = fulls.map { revision in
            var backup = backup("full-\(revision)")
            backup.revision = revision
            return backup
        }
        let timelineName = contents.backups[0].timelineName
        for part in parts {
            let numbers = [part.lowerBound, part.upperBound].map { number in
                String(repeating: "0", count: 19 - "\(number)".count) + "\(number)"
            }
            let hash = String(repeating: "a", count: 16)
            let name =
                "n/c/\(timelineName)/delta-\(numbers.joined(separator: "-"))-5-\(hash)-\(hash).zst"
            contents.deltas.append(try #require(DeltaObject(name: name, size: 1)))
        }
        return contents
    }

    @Test
    func `restoring to a revision uses the newest earlier backup and needs a gapless delta log`()
        throws
    {
        let contents = try Self.contents(fulls: [10, 50], [5...20, 21...40, 41...60, 70...80])
        let timelineName = contents.backups[0].timelineName
        func reach(_ revision: Int64) -> [Int64]? {
            contents.base(for: revision, in: timelineName).map { found in
                [found.backup.revision] + found.deltas.map(\.last)
            }
        }
        #expect(reach(10) == [10])
        #expect(reach(15) == [10, 20])
        #expect(reach(45) == [10, 20, 40, 60])
        #expect(reach(55) == [50, 60])
        #expect(reach(65) == nil && reach(75) == nil)
    }

    @Test
    func `a restore does not use a delta segment whose predecessor hash does not match`() throws {
        var contents = try Self.contents(fulls: [10], [])
        let timelineName = contents.backups[0].timelineName
        /// A segment's revisions, its hash and its predecessor's hash, each hash as one hex digit.
        func part(
            _ first: Int64,
            _ last: Int64,
            _ hash: String,
            after: String
        ) throws -> DeltaObject {
            let revisions = [first, last].map { String(repeating: "0", count: 17) + "\($0)" }
            let hashes = [hash, after].map { String(repeating: $0, count: 16) }
            let name = (["delta"] + revisions + ["5"] + hashes).joined(separator: "-")
            return try #require(DeltaObject(name: "n/c/\(timelineName)/\(name).zst", size: 1))
        }
        func reach() -> [Int64] { contents.deltas(after: contents.backups[0]).map(\.last) }
        // The segment before the backup is not needed.
        contents.deltas = [try part(11, 20, "a", after: "9"), try part(21, 30, "b", after: "a")]
        #expect(reach() == [20, 30])
        contents.deltas.append(try part(31, 40, "c", after: "8"))
        #expect(reach() == [20, 30])
        // A delta log that restarts after a full backup has a zero predecessor hash.
        contents.deltas.append(try part(31, 35, "d", after: "0"))
        contents.deltas.append(try part(36, 50, "e", after: "d"))
        #expect(reach() == [20, 30, 35, 50])
        // Two concurrent writers each continue from their own segments.
        contents.deltas.append(try part(31, 45, "f", after: "b"))
        #expect(reach() == [20, 30, 45, 50])
    }

    @Test
    func `revisions after a missing delta segment are restorable only from a later full backup`()
        throws
    {
        var contents = try Self.contents(fulls: [10], [11...20, 21...30, 31...40])
        let timelineName = contents.backups[0].timelineName
        #expect(contents.end(of: timelineName) == 40)
        contents.deltas.remove(at: 1)
        #expect(contents.end(of: timelineName) == 20)
        contents.backups += try Self.contents(fulls: [35], []).backups
        #expect(contents.end(of: timelineName) == 40)
        // Retention deletes the segments before the oldest backup.
        contents.backups.removeFirst()
        contents.deltas.removeFirst()
        #expect(contents.end(of: timelineName) == 40)
        #expect(contents.end(of: "another") == nil)
    }

    @Test func `a missing first, middle or last segment is reported as a delta log gap`() throws {
        let segments: [ClosedRange<Int64>] = [11...20, 21...30, 31...40]
        #expect(try Self.contents(fulls: [10], segments).gaps(in: "u1-1", uploaded: 40).isEmpty)
        for missing in segments {
            let contents = try Self.contents(fulls: [10], segments.filter { $0 != missing })
            let gaps = contents.gaps(in: "u1-1", uploaded: 40)
            #expect(gaps.map(\.revisions) == [missing])
            #expect(gaps.first?.lastSaved == 40)
            #expect(gaps.first?.closedBy == nil)
        }
    }

    @Test
    func `a gap in the delta log names the next full backup, unless that backup was deleted`()
        throws
    {
        var contents = try Self.contents(fulls: [10, 35], [11...20, 31...40])
        let closed = "the delta log has a gap at revisions 21 to 30, before backup full-35"
        #expect(contents.gaps(in: "u1-1").map(\.description) == [closed])
        contents.deleted["full-35"] = noon
        let gap = try #require(contents.gaps(in: "u1-1").last)
        #expect(gap.closedBy == nil)
    }

    @Test
    func `no gap is reported for a delta log that starts late, is pruned or lags behind a backup`()
        throws
    {
        #expect(try Self.contents(fulls: [10, 50], []).gaps(in: "u1-1").isEmpty)
        #expect(try Self.contents(fulls: [10, 50], [51...60]).gaps(in: "u1-1").isEmpty)
        #expect(try Self.contents(fulls: [10, 50], [41...60]).gaps(in: "u1-1").isEmpty)
        let lagging = try Self.contents(fulls: [10, 50], [11...40])
        #expect(lagging.gaps(in: "u1-1", uploaded: 50).isEmpty)
    }

    @Test
    func `looking up the revision at a time inside a delta log gap fails and names the gap`() throws
    {
        let folder = try TemporaryDirectory("deltas")
        defer { folder.remove() }
        let series = BackupSeries(of: orders, in: try FolderStore(folder.path))
        // One revision per second; the segment with revisions 11 to 20 is missing.
        for first: Int64 in [1, 21] {
            var delta = Delta()
            (delta.first, delta.last) = (first, first + 9)
            delta.moments = [delta.first - 1, delta.last].map { revision in
                Self.moment(revision, at: noon.milliseconds + 1000 * revision)
            }
            try series.add(delta)
        }
        let contents = try series.contents()
        let time = noon.advanced(by: .seconds(15))
        let error = #expect(throws: StoreError.self) {
            try series.moment(at: time, of: "u1-1", in: contents, KeyRing.none)
        }
        #expect(error?.description == "the delta log has a gap at revisions 11 to 20")
    }

    @Test func `the delta log is not replayed onto a backup of a diverged cluster`() throws {
        var contents = try Self.contents(fulls: [10, 30], [11...50])
        contents.backups[1].isAstray = true
        #expect(contents.deltas(after: contents.backups[1]).isEmpty)
        let found = try #require(contents.base(for: 45, in: contents.backups[0].timelineName))
        #expect(found.backup.revision == 10 && found.deltas.map(\.last) == [50])
    }

    @Test func `a backup dated in the future is not chosen as the latest`() throws {
        var contents = try Self.contents(fulls: [50, 10], [])
        contents.backups[1].time = noon.advanced(by: .seconds(9 * 3600))
        #expect(contents.backup("latest")?.revision == 10)
        contents.newest = noon.advanced(by: .seconds(60))
        #expect(contents.backup("latest")?.revision == 50)
    }

    @Test func `a delta log segment has the bytes that Formats.md shows`() throws {
        var event = Self.event(5)
        event.kv.createRevision = 5
        event.kv.version = 1
        event.kv.value = Data("b".utf8)
        var delta = Delta()
        (delta.clusterID, delta.first, delta.last) = (7, 5, 5)
        delta.events = [event]
        delta.moments = [Self.moment(4, at: 1), Self.moment(5, at: 3)]
        delta.authRevision = 1
        let path = "\(repositoryRoot())/Sources/Documentation/Formats.md"
        let lines = String(decoding: try readFile(path), as: UTF8.self).split(separator: "\n")
        let begin = try #require(lines.firstIndex { $0.hasPrefix("08 07 ") })
        let shown = lines[begin...].prefix { !$0.hasPrefix("```") }.flatMap { line in
            line.prefix(40).split(separator: " ").compactMap { UInt8($0, radix: 16) }
        }
        let content: [UInt8] = try delta.serializedBytes()
        #expect(content == shown)
    }

    @Test func `a purge deletes only the delta segments that precede every backup`() throws {
        let folder = try TemporaryDirectory("deltas")
        defer { folder.remove() }
        let store = try FolderStore(folder.path)
        let series = BackupSeries(of: ClusterName(namespace: "n", name: "c"), in: store)
        let contents = try Self.contents(fulls: [30, 50], [5...20, 21...40, 41...60])
        for part in contents.deltas {
            #expect(try store.create("n/c/\(part.timelineName)/\(part.fileName)", [1]) == .made)
        }
        func left() throws -> [Int64] { try series.contents().deltas.map(\.last).sorted() }
        // A deleted backup is recoverable for a day, so the segments that it needs stay too.
        _ = try series.purge(contents, at: Timestamp(seconds: 3600))
        #expect(try left() == [20, 40, 60])
        _ = try series.purge(contents, at: noon)
        #expect(try left() == [40, 60])
    }

    /// Safety rule 24: observed times.
    @Test
    func `a time that occurred twice after a clock change maps to the later revision`() throws {
        let folder = try TemporaryDirectory("deltas")
        defer { folder.remove() }
        let series = BackupSeries(of: orders, in: try FolderStore(folder.path))
        var delta = Delta()
        (delta.first, delta.last) = (5, 8)
        let begin = noon.milliseconds
        // After revision 6 the clock was set back by a minute.
        delta.moments = [(4, 0), (5, 30), (6, 60), (7, 10), (8, 40)].map { revision, seconds in
            Self.moment(revision, at: begin + 1000 * seconds)
        }
        let part = try series.add(delta)
        let contents = try series.contents()
        let time = noon.advanced(by: .seconds(35))
        let found = try series.moment(at: time, of: part.timelineName, in: contents, .none)
        #expect(found.before.revision == 7 && found.after?.revision == 8)
        let times = try #require(try series.times(of: 8, in: part, .none))
        #expect(times.notBefore == noon.advanced(by: .seconds(10)))
        #expect(times.notAfter == noon.advanced(by: .milliseconds(40_001)))
    }

    @Test
    func `a time in an idle period after a full backup maps to its revision, despite a log gap`()
        throws
    {
        let folder = try TemporaryDirectory("deltas")
        defer { folder.remove() }
        let series = BackupSeries(of: orders, in: try FolderStore(folder.path))
        let contents = try Self.contents(fulls: [10, 50], [11...20])
        let timelineName = contents.backups[0].timelineName
        func moment(_ seconds: Int64) throws -> RevisionBounds {
            try series.moment(
                at: noon.advanced(by: .seconds(seconds)),
                of: timelineName,
                in: contents,
                KeyRing.none,
                known: [.init(revision: 50, time: noon.advanced(by: .seconds(120)))]
            )
        }
        #expect(try moment(90).before.revision == 50)
        #expect(throws: StoreError.self) { try moment(-30) }
        #expect(try moment(30).before.revision == 50)
        #expect(throws: StoreError.self) { try moment(150) }
    }

    /// Safety rule 24: observed times.
    @Test
    func `finding the revision at a time fails if the nearest timestamps are over a minute apart`()
        throws
    {
        let folder = try TemporaryDirectory("deltas")
        defer { folder.remove() }
        let series = BackupSeries(of: orders, in: try FolderStore(folder.path))
        /// Looks up a time between two timestamps. Each pair gets its own timeline.
        func moment(apart seconds: Int64) throws -> RevisionBounds {
            var delta = Delta()
            (delta.first, delta.last) = (5, 6)
            let begin = noon.milliseconds
            delta.moments = [
                Self.moment(4, at: begin), Self.moment(6, at: begin + 1000 * seconds),
            ]
            let part = try series.add(delta, to: "u1-\(seconds)")
            return try series.moment(
                at: noon.advanced(by: .seconds(1)),
                of: part.timelineName,
                in: try series.contents(),
                KeyRing.none
            )
        }
        let found = try moment(apart: 59)
        #expect(found.before.revision == 4 && found.after?.revision == 6)
        let error = #expect(throws: StoreError.self) { try moment(apart: 61) }
        #expect(error?.description.contains("has no timestamps between") == true)
    }

    @Test func `a delta segment reads back unchanged, or is reported as damaged`() throws {
        let folder = try TemporaryDirectory("deltas")
        defer { folder.remove() }
        let store = try FolderStore(folder.path)
        let series = BackupSeries(of: ClusterName(name: "orders"), in: store)
        var delta = Delta()
        (delta.first, delta.last) = (5, 6)
        delta.events = [Self.event(5), Self.event(6)]
        delta.moments = [Self.moment(6, at: 1_700_000_000_000)]
        let content: [UInt8] = try delta.serializedBytes()
        let part = DeltaObject(
            delta,
            content: content,
            after: DeltaObject.none,
            timelineName: "u-1",
            isSealed: false
        )
        let packed = part.pack(content, .none, of: series.cluster)
        try series.add(part, packed)
        let found = try #require(try series.contents().deltas.first)
        #expect((found.first, found.last, found.time) == (5, 6, part.time))
        #expect(try series.content(of: found, KeyRing.none) == content)
        // A segment that was queued before a key was configured is encrypted for upload.
        let ring = try MemoryDisk().ring(7)
        let sealed = part.sealed(packed, ring, of: series.cluster)
        #expect(sealed.part.fileName.hasSuffix(".sealed") && sealed.packed != packed)
        try series.add(sealed.part, sealed.packed)
        #expect(try series.content(of: sealed.part, ring) == content)
        #expect(throws: StoreError.self) { try series.content(of: sealed.part, KeyRing.none) }
        let file = "\(folder.path)/default/orders/u-1/\(part.fileName)"
        var bytes = try Data(contentsOf: URL(fileURLWithPath: file))
        bytes[bytes.count / 2] ^= 1
        try bytes.write(to: URL(fileURLWithPath: file))
        #expect(throws: StoreError.self) { try series.fetch(found, KeyRing.none) }
        // Later listings omit the damaged segment, so restores avoid it or report the gap.
        let contents = try series.contents()
        #expect(contents.damagedDeltas.map(\.fileName) == [part.fileName])
        #expect(!contents.deltas.contains { $0.fileName == part.fileName })
        // A writer that crashed during the upload stores the segment again.
        try series.add(part, packed)
        #expect(try series.contents().damagedDeltas.isEmpty)
    }

    @Test
    func `looking up a time without writes finds the revisions before and after the next write`()
        throws
    {
        let folder = try TemporaryDirectory("deltas")
        defer { folder.remove() }
        let series = BackupSeries(of: orders, in: try FolderStore(folder.path))
        var delta = Delta()
        (delta.first, delta.last) = (5, 6)
        let begin = noon.milliseconds
        // An hour without changes, in which the revision was read every second.
        delta.moments = [(4, 0), (4, 3_600_000), (6, 3_601_000)].map { (revision, later) in
            Self.moment(revision, at: begin + later)
        }
        let part = try series.add(delta)
        let found = try series.moment(
            at: noon.advanced(by: .seconds(1000)),
            of: part.timelineName,
            in: try series.contents(),
            KeyRing.none
        )
        #expect(found.before.revision == 4 && found.after?.revision == 6)
        #expect(found.after?.time == noon.advanced(by: .milliseconds(3_601_001)))
    }
}
