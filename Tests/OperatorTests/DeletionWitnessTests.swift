import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles
import TestKit
import Testing

/// Deleted files are told from moved ones on a real file system (safety rule 5, proven loss).
@Suite struct DeletionWitnessTests {
    private struct Place {
        let folder: TemporaryDirectory
        let member: MemberDirectory
        let record = Sample.record(.serving)
        let disk = FileDisk()
        let witness = DeletionWitness()

        var away: String { folder.path + "/away" }

        /// An intact member, which the witness has observed.
        init() throws {
            folder = try TemporaryDirectory("witness")
            let cluster = try StateDirectory(creating: folder.path).cluster(Sample.name)
            member = cluster.member("orders-0")
            try cluster.writeSentinel(record.uid)
            try member.stamp(record)
            try disk.createDirectory(member.data + "/member/wal")
            try disk.replace(member.data + "/member/wal/0-0.wal", with: [])
            _ = witness.observe(member, .intact)
        }

        func observe() -> Whereabouts? { witness.observe(member, .gone) }

        var isAbsent: Bool { if case .absent? = observe() { true } else { false } }
    }

    @Test(arguments: ["", "/data", "/data/member"])
    func `a moved directory is absent until it is deleted`(part: String) throws {
        let place = try Place()
        defer { place.folder.remove() }
        try place.disk.rename(place.member.path + part, to: place.away)
        #expect(place.isAbsent)
        try place.disk.removeAll(place.away)
        #expect(place.observe() == .seenDeleted)
        #expect(place.observe() == .seenDeleted)
    }

    @Test func `data is absent while its WAL or its database's directory is left`() throws {
        let (one, other) = (try Place(), try Place())
        defer { for place in [one, other] { place.folder.remove() } }
        try one.disk.removeAll(one.member.data + "/member/wal")
        #expect(one.isAbsent)
        try other.disk.rename(other.member.data + "/member/wal", to: other.away)
        try other.disk.removeAll(other.member.path)
        #expect(other.isAbsent)
    }

    @Test func `files that vanish unobserved are absent`() throws {
        let place = try Place()
        defer { place.folder.remove() }
        place.witness.release("orders-0")
        try place.disk.removeAll(place.member.path)
        #expect(place.isAbsent)
    }

    @Test func `a deletion says nothing about a copy that took the place of the files`() throws {
        let place = try Place()
        defer { place.folder.remove() }
        try place.disk.removeAll(place.member.data)
        #expect(place.observe() == .seenDeleted)
        try place.disk.createDirectory(place.member.data + "/member/wal")
        try place.disk.replace(place.member.data + "/member/wal/0-0.wal", with: [])
        #expect(place.witness.observe(place.member, .intact) == nil)
        try place.disk.rename(place.member.data, to: place.away)
        #expect(place.isAbsent)
    }

    @Test func `data that chaos took is destroyed for any operator`() throws {
        let place = try Place()
        defer { place.folder.remove() }
        let taken = "\(place.member.path)/\(MemberDirectory.chaosPrefix)1"
        try place.disk.rename(place.member.data, to: taken)
        #expect(DeletionWitness().observe(place.member, .empty) == .destroyed)
    }
}
