import ClusterModel
import Controller
import DiskIO
import Foundation
import ProcessesAndFiles
import StorageDoubles
import TestKit
import Testing

/// How the contents of a member directory are classified (safety rule 5, proven loss).
@Suite struct MemberDirectoryTests {
    private let record = Sample.record(.serving)

    private struct Place {
        let folder: TemporaryDirectory
        let member: MemberDirectory
        let disk = FileDisk()

        init(_ record: ClusterRecord, sentinel: Bool = true) throws {
            folder = try TemporaryDirectory("members")
            let cluster = try StateDirectory(creating: folder.path).cluster(Sample.name)
            if sentinel { try cluster.writeSentinel(record.uid) }
            member = cluster.member("orders-0")
        }

        func write(_ path: String) throws {
            try disk.createDirectory(
                path.split(separator: "/").dropLast().reduce("") { "\($0)/\($1)" }
            )
            try disk.replace(path, with: [1])
        }
    }

    @Test(arguments: ["snap/tmp123", "snapshot/tmp1.db", "store.incoming/data.mdb"])
    func `only the files of an incoming snapshot count toward its size`(file: String) throws {
        let place = try Place(record)
        defer { place.folder.remove() }
        for other in ["snap/db", "snap/db.tmp.1", "snapshot/1.db", "store/data.mdb"] {
            try place.write("\(place.member.data)/member/\(other)")
        }
        #expect(place.member.incomingSnapshotSize == nil)
        try place.write("\(place.member.data)/member/\(file)")
        #expect(place.member.incomingSnapshotSize == 1)
    }

    @Test func `a missing member directory counts as lost only if its disk is known to be mounted`()
        throws
    {
        let place = try Place(record)
        defer { place.folder.remove() }
        #expect(place.member.state(in: record) == .gone)
        let bare = try Place(record, sentinel: false)
        defer { bare.folder.remove() }
        guard case .unknown = bare.member.state(in: record) else {
            Issue.record("a lost mount is no lost directory")
            return
        }
    }

    @Test func `rule 36: on a member's own disk, lost data is distinguished from a missing mount`()
        throws
    {
        let place = try Place(record)
        defer { place.folder.remove() }
        let mount = place.folder.path + "/mount"
        let missing = #expect(throws: OperatorError.self) {
            try place.member.create(on: mount, of: record)
        }
        #expect(missing?.description.contains("mount its disk") == true)
        try place.disk.createDirectory(mount)
        for _ in 0..<2 {
            try place.member.create(on: mount, of: record)
            #expect(place.member.state(in: record) == .empty)
            try place.member.stamp(record)
        }
        let home = "\(mount)/etcd-operator-\(record.uid)"
        try place.write("\(home)/orders-0/data/member/wal/0.wal")
        #expect(place.member.state(in: record) == .intact)

        // The disk is unmounted, and its mount point is empty.
        try place.disk.rename(mount, to: mount + ".away")
        try place.disk.createDirectory(mount)
        guard case .unknown = place.member.state(in: record) else {
            Issue.record("a disk that is away is no lost directory")
            return
        }
        try place.member.create(on: mount, of: record)
        #expect(try place.disk.list(mount).isEmpty, "nothing begins beside it")
        try place.disk.remove(mount)
        try place.disk.rename(mount + ".away", to: mount)
        #expect(place.member.state(in: record) == .intact)
        try place.disk.removeAll("\(home)/orders-0")
        #expect(place.member.state(in: record) == .gone)
    }

    @Test(arguments: ["", "/data"])
    func `rule 5: a symlink to an unmounted disk does not count as lost data`(part: String) throws {
        let place = try Place(record)
        defer { place.folder.remove() }
        let link = place.member.path + part
        try place.disk.createDirectory(
            String(link.dropLast(link.split(separator: "/").last!.count))
        )
        try FileManager.default.createSymbolicLink(
            atPath: link,
            withDestinationPath: "\(place.folder.path)/not-mounted"
        )
        guard case .unknown(let why) = place.member.state(in: record) else {
            Issue.record("it is \(place.member.state(in: record))")
            return
        }
        #expect(why.hasPrefix(link))
    }

    @Test
    func `member data counts as empty without a WAL, and as damaged while marked as corrupt`()
        throws
    {
        let place = try Place(record)
        defer { place.folder.remove() }
        try place.member.stamp(record)
        #expect(place.member.state(in: record) == .empty)
        try place.write(place.member.data + "/member/snap/db")
        #expect(place.member.state(in: record) == .empty)
        try place.write(place.member.data + "/member/wal/0000000000000000-0000000000000000.wal")
        #expect(place.member.state(in: record) == .intact)
        try place.member.mark(damage: "detected data corruption: crc")
        guard case .damaged(let why) = place.member.state(in: record) else {
            Issue.record("what was found corrupt is damaged")
            return
        }
        // The message says how to retry the member.
        let mark = place.member.path + "/damaged"
        #expect(why.contains("crc") && why.contains("remove \(mark)"))
        try place.disk.remove(mark)
        #expect(place.member.state(in: record) == .intact)
    }

    @Test func `the file that keeps 0.6.0 out is no database`() throws {
        let place = try Place(record)
        defer { place.folder.remove() }
        let barrier = place.member.data + "/member/store/data.mdb"
        try place.write(barrier)
        try place.disk.replace(barrier, with: [UInt8](repeating: 0, count: 96))
        #expect(place.member.lacksDatabase)
    }

    @Test(arguments: ["store/rows.mdb", "store/data.mdb", "store.replaced/data.mdb", "snap/db"])
    func `a member's database is found at both etcd's bbolt path and etcd-member's LMDB path`(
        database: String
    ) throws {
        let place = try Place(record)
        defer { place.folder.remove() }
        try place.write(place.member.data + "/member/wal/0-0.wal")
        #expect(place.member.lacksDatabase)
        try place.write("\(place.member.data)/member/\(database)")
        #expect(!place.member.lacksDatabase)
    }

    @Test
    func `a member does not take over data whose identity file is missing or another cluster's`()
        throws
    {
        let place = try Place(record)
        defer { place.folder.remove() }
        try place.write(place.member.data + "/member/wal/0-0.wal")
        guard case .foreign = place.member.state(in: record) else {
            Issue.record("files of nobody are foreign")
            return
        }
        var other = record
        other.uid = "00000000000000bb"
        try place.member.stamp(other)
        guard case .foreign = place.member.state(in: record) else {
            Issue.record("another cluster's files are foreign")
            return
        }
        let error = #expect(throws: OperatorError.self) { try place.member.stamp(record) }
        #expect(error?.code == .foreign)
    }

    @Test func `a member's lost identity file is recreated if the WAL belongs to the member`()
        throws
    {
        let place = try Place(record)
        defer { place.folder.remove() }
        try Sample.beginLog(of: 1, record, in: place.member, on: place.disk)
        #expect(place.member.state(in: record) == .misplaced(owner: "orders-1"))
        try place.disk.removeAll(place.member.data)
        try Sample.beginLog(of: 0, record, in: place.member, on: place.disk)
        #expect(place.member.state(in: record) == .intact)
        try place.member.stamp(record)
        #expect(try place.disk.status(place.member.path + "/identity.json") != nil)
        #expect(place.member.state(in: record) == .intact)
    }

    /// A user has swapped the two directories since the last observation.
    @Test func `discarding a removed member does not move another member's data to the trash`()
        throws
    {
        let place = try Place(record)
        defer { place.folder.remove() }
        try Sample.beginLog(of: 1, record, in: place.member, on: place.disk)
        let error = #expect(throws: OperatorError.self) {
            try place.member.discard(at: "now", of: record)
        }
        #expect(error?.what.contains("orders-1") == true)
        #expect(try place.disk.status(place.member.path) != nil)
    }

    @Test func `a member's data is classified as unknown if its identity file is damaged`() throws {
        let place = try Place(record)
        defer { place.folder.remove() }
        try place.member.stamp(record)
        try place.write(place.member.path + "/identity.json")
        guard case .unknown = place.member.state(in: record) else {
            Issue.record("an unreadable stamp is unknown")
            return
        }
    }

    @Test(arguments: ["member/lock", "member/snap/db"])
    func `rule 12: a data directory is in use while any process holds its lock`(name: String) throws
    {
        let place = try Place(record)
        defer { place.folder.remove() }
        try place.member.claim().release()
        try place.write(place.member.data + "/" + name)
        try place.member.claim().release()
        let lock = try place.disk.lock(place.member.data + "/" + name)
        let error = #expect(throws: OperatorError.self) { try place.member.claim() }
        #expect(error?.code == .foreign)
        lock.release()
        try place.member.claim().release()
    }
}
