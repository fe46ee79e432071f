import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import EtcdProto
import FoundationEssentials
import StorageDoubles
import Testing

@Suite struct KeyLogTests {
    private let disk = MemoryDisk()
    private let series: BackupSeries

    init() throws { series = BackupSeries(of: orders, in: try FolderStore("/store", on: disk)) }

    /// Begins a timeline of an external etcd, with a backup.
    private func begin(_ incarnation: Int, at revision: Int64) throws {
        let name = "full-\(incarnation)"
        let object = try disk.file("/object", [])
        let snapshot = try disk.file("/snapshot", [1])
        let sums = try ObjectFile.encode(snapshot, to: object, .none, context: "")
        var full = backup(name, incarnation: incarnation, sums)
        var origin = TimelineOrigin(full.timeline, .external, began: noon)
        origin.firstRevision = revision
        (full.revision, full.origin) = (revision, origin)
        try series.add(full, object, .none) { _ in }
    }

    /// Adds a segment whose revisions each put these keys, that many seconds after noon.
    @discardableResult
    private func log(
        _ revisions: ClosedRange<Int64>,
        _ keys: [String] = ["a"],
        in timeline: String = "u1-1"
    ) throws -> DeltaObject {
        var delta = Delta()
        (delta.first, delta.last) = (revisions.lowerBound, revisions.upperBound)
        for revision in revisions {
            for key in keys {
                var event = EtcdProto.Event()
                (event.kv.key, event.kv.modRevision) = (Data(key.utf8), revision)
                event.kv.value = Data("\(timeline) \(key)@\(revision)".utf8)
                delta.events.append(event)
            }
            var moment = Moment()
            moment.revision = revision
            moment.ended = noon.advanced(by: .seconds(revision)).milliseconds
            delta.moments.append(moment)
        }
        return try series.add(delta, to: timeline)
    }

    /// The values and notes, followed by `failed` after an error.
    private func lines(
        _ keys: KeySpan = KeySpan(key: Array("a".utf8), rangeEnd: []),
        since start: Timestamp? = nil
    ) throws -> [String] {
        let log = try KeyLog(nil, .none, series)
        var lines: [String] = []
        do {
            try log.read(keys, since: start, tell: { _ in }) { entry in
                switch entry {
                case .note(let text): lines.append(text)
                case .changes(let changes):
                    lines += changes.map { String(decoding: $0.value ?? Data(), as: UTF8.self) }
                }
            }
        } catch let error as OperatorError where error.code == .damaged {
            lines.append("failed")
        }
        return lines
    }

    @Test func `a key's history lists only changes to that key or prefix`() throws {
        try begin(1, at: 1)
        try log(2...2, ["A", "a", "ab", "b"])
        #expect(try lines() == ["u1-1 a@2"])
        #expect(try lines(KeySpan(prefix: Array("a".utf8))) == ["u1-1 a@2", "u1-1 ab@2"])
        #expect(try lines(KeySpan(prefix: [])).count == 4)
    }

    @Test func `a key's history reports the time up to which changes are backed up`() throws {
        try begin(1, at: 1)
        try log(2...4)
        try log(5...6, ["b"])
        try begin(2, at: 2)
        let found = try KeyLog(nil, .none, series)
        #expect(found.savedUpTo == noon.advanced(by: .seconds(6)))
    }

    @Test func `a key's history lists each change once, even from overlapping segments`() throws {
        try begin(1, at: 1)
        for first in Int64(2)...40 { try log(first...first + 2) }
        #expect(try lines() == (2...42).map { "u1-1 a@\($0)" })
        let start = noon.advanced(by: .seconds(41))
        #expect(try lines(since: start) == ["u1-1 a@41", "u1-1 a@42"])
    }

    @Test
    func `a key's history continues across restores of an external etcd, and reports gaps`() throws
    {
        try begin(1, at: 1)
        try log(2...4)
        try begin(2, at: 2)
        try log(3...4, in: "u1-2")
        try begin(10, at: 1)
        try log(4...4, in: "u1-10")
        let expected = [
            "u1-1 a@2", "u1-1 a@3", "u1-1 a@4",
            "timeline u1-2 begins: external etcd from revision 2", "u1-2 a@3", "u1-2 a@4",
            "timeline u1-10 begins: external etcd from revision 1",
            "the log lacks revisions 2 to 3", "u1-10 a@4",
        ]
        #expect(try lines() == expected)
    }

    @Test
    func `a key's history lists the changes before a damaged segment, and then fails`() throws {
        try begin(1, at: 1)
        try log(2...2)
        let (damaged, next) = (try log(3...3), try log(4...4))
        let folder = "/store/\(orders.namespace)/orders/u1-1/"
        _ = try disk.file(folder + damaged.fileName, try disk.read(folder + next.fileName))
        #expect(try lines() == ["u1-1 a@2", "failed"])
    }
}
