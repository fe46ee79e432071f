import Backup
import BackupJobs
import ClusterAPI
import Controller
import DiskIO
import EtcdProto
import FoundationEssentials
import Glibc
import Machine
import Planning
import StorageDoubles
import SwiftProtobuf
import TestKit
import Testing

/// Backups of members that answer as a test says: whose data is taken, and when none is.
@Suite(.timeLimit(.minutes(1))) struct BackupJobTests {
    /// A cluster of this machine whose members answer at some URLs, and its store.
    private final class Desk {
        let store: String
        /// Where there is a pipe, whoever reads a snapshot waits for a line from it.
        let gate: String
        private let folder: TemporaryDirectory
        let cluster: ClusterDirectory
        /// A script in the place of `etcd-member`.
        private let program: String
        let keyFile: String

        init(_ urls: [String], isSealed: Bool = false) throws {
            folder = try TemporaryDirectory("backup-job")
            store = folder.path + "/store"
            gate = folder.path + "/gate"
            keyFile = folder.path + "/keys"
            program = folder.path + "/etcd-member"
            cluster = try StateDirectory(creating: folder.path + "/state").cluster(Sample.name)
            var record = Sample.record(.planned)
            record.accepted.spec.backup.store.folder = store
            if isSealed {
                record.accepted.spec.backup.keyFile = keyFile
                try Desk.writeKey(1, to: keyFile)
            }
            let entries = urls.indices.map { index in
                MemberList.Entry(id: "\(index + 1)", name: "orders-\(index)", isLearner: false)
            }
            record.adopt(
                MemberList(clusterID: "9", entries: entries),
                at: urls.map { .init(clientURL: $0, peerURL: $0) }
            )
            try cluster.save(record)
            let script = """
                #!/bin/sh
                [ ! -p \(gate) ] || read word <\(gate)
                echo '{"hash": 1, "hashRevision": 5, "compactRevision": -1, "keys": 0}'

                """
            try FileDisk().replace(program, with: Array(script.utf8), permissions: 0o700)
        }

        deinit { folder.remove() }

        /// One of 32 bytes like this.
        static func writeKey(_ byte: UInt8, to path: String) throws {
            let key = Data(repeating: byte, count: 32).base64EncodedString()
            try FileDisk().replace(path, with: Array(key.utf8), permissions: 0o600)
        }

        func job(
            report: @escaping @Sendable (String) -> Void = { _ in }
        ) throws -> BackupJob {
            try BackupJob(of: cluster, memberBinary: program, report: report)
        }

        /// What a restore leaves: another life of the cluster.
        func beginAnew() throws {
            var record = try #require(try cluster.record())
            record.incarnation += 1
            try cluster.save(record)
        }

        func keepLast(_ count: Int) throws {
            var record = try #require(try cluster.record())
            record.accepted.spec.backup.retention.policy = .keepLast
            record.accepted.spec.backup.retention.keepLast = count
            try cluster.save(record)
        }

        var warnings: [String] { cluster.backups.warnings }

        func contents() throws -> BackupSeries.Contents {
            try BackupSeries(of: Sample.name, in: try FolderStore(store)).contents()
        }

        func manifestPath(of backup: Backup) -> String {
            "\(store)/\(backup.namespace)/\(backup.cluster)/\(backup.timelineName)/"
                + "\(backup.name).json"
        }

        /// What it has written down of the store.
        func complaint() throws -> String {
            let path = cluster.backups.path + "/state.json"
            return String(decoding: try FileDisk().read(path), as: UTF8.self)
        }

        /// The names of the backups that the store has.
        func stored() throws -> [String] {
            let series = BackupSeries(of: Sample.name, in: try FolderStore(store))
            return try series.contents().backups.map(\.name)
        }

        /// The names of those that are packed and wait for the store.
        func packed() throws -> [String] {
            let spool = cluster.backups.path + "/spool"
            guard try FileDisk().status(spool) != nil else { return [] }
            return try FileDisk().list(spool).filter { $0.hasSuffix(".object") }
                .map { String($0.dropLast(7)) }
        }
    }

    /// Of an empty database: nothing but the SHA-256 of nothing.
    private static let snapshot: [UInt8] = [
        0xe3, 0xb0, 0xc4, 0x42, 0x98, 0xfc, 0x1c, 0x14, 0x9a, 0xfb, 0xf4, 0xc8, 0x99, 0x6f, 0xb9,
        0x24, 0x27, 0xae, 0x41, 0xe4, 0x64, 0x9b, 0x93, 0x4c, 0xa4, 0x95, 0x99, 0x1b, 0x78, 0x52,
        0xb8, 0x55,
    ]

    private static let scheduled: BackupJob.BackupOptions = {
        var order = BackupJob.BackupOptions()
        order.cause = .scheduled
        return order
    }()

    /// Runs `body` with a cluster of so many members: 1, which leads, is `orders-0`, and so on.
    ///
    /// - Parameters:
    ///   - suspect: The alarm CORRUPT names it.
    ///   - other: Its hash is not that of the rest.
    ///   - behind: It has stopped taking writes.
    ///   - isSealed: Backups are.
    ///   - urls: Of those that are there already.
    private func withMembers(
        _ count: Int,
        suspect: UInt64? = nil,
        other: UInt64? = nil,
        behind: UInt64? = nil,
        isSealed: Bool = false,
        after urls: [String] = [],
        _ body: (Desk) async throws -> Void
    ) async throws {
        guard urls.count < count else {
            return try await body(try Desk(urls, isSealed: isSealed))
        }
        let id = UInt64(urls.count + 1)
        func prepare(_ answers: inout AnsweringMember.Answers) {
            answers.status.header.memberID = id
            answers.range.header.memberID = id
            answers.members.header.memberID = id
            answers.status.leader = 1
            if id == behind { answers.status.header.revision -= 1 }
            answers.snapshot.blob = Data(Self.snapshot)
            answers.hash.hash = id == other ? 2 : 1
            answers.hash.compactRevision = -1
            guard let suspect else { return }
            answers.status.errors = ["memberID:\(suspect) alarm:CORRUPT "]
            answers.alarms.alarms = [.with { ($0.memberID, $0.alarm) = (suspect, .corrupt) }]
        }
        try await AnsweringMember.with(prepare) { member in
            let urls = urls + [member.url]
            try await withMembers(
                count,
                suspect: suspect,
                other: other,
                behind: behind,
                isSealed: isSealed,
                after: urls,
                body
            )
        }
    }

    /// Why there is no backup of a cluster; nothing of it is in the store either.
    private func refusal(of desk: Desk) async throws -> String {
        let job = try desk.job()
        let error = await #expect(throws: OperatorError.self) {
            try await job.run(BackupJob.BackupOptions())
        }
        #expect(error?.code == .refused)
        #expect(try desk.stored() == [])
        #expect(try desk.packed() == [])
        return error?.what ?? ""
    }

    @Test func `a backup is of a member that does not lead, and another has the same`()
        async throws
    {
        try await withMembers(2) { desk in
            let backup = try await desk.job().run(BackupJob.BackupOptions())
            #expect(backup.member == "orders-1" && backup.confirmedBy == "orders-0")
            #expect(try desk.stored() == [backup.name])
        }
    }

    @Test func `rule 19: nothing is taken from a member that the alarm CORRUPT names`()
        async throws
    {
        // It would be the one.
        try await withMembers(3, suspect: 3) { desk in
            let backup = try await desk.job().run(BackupJob.BackupOptions())
            #expect(backup.member == "orders-1" && backup.confirmedBy == "orders-0")
        }
        // One of two is no majority.
        try await withMembers(2, suspect: 2) { desk in
            let refusal = try await refusal(of: desk)
            #expect(refusal.contains("a CORRUPT alarm is active, and no majority"))
        }
    }

    @Test func `rule 19: nothing is taken from a member that has left out writes`() async throws {
        // It would be the one.
        try await withMembers(3, behind: 3) { desk in
            let backup = try await desk.job().run(BackupJob.BackupOptions())
            #expect(backup.member == "orders-1")
        }
    }

    @Test func `what another member holds differently is no backup`() async throws {
        try await withMembers(2, other: 1) { desk in
            let refusal = try await refusal(of: desk)
            #expect(refusal.contains("orders-0 has a different hash"))
        }
    }

    @Test func `a copy that holds something else than its member is no backup`() async throws {
        try await withMembers(1, other: 1) { desk in
            let refusal = try await refusal(of: desk)
            #expect(refusal.contains("snapshot of orders-0 does not match the member's own hash"))
        }
    }

    @Test func `rule 31: what the key that is there by then does not open is no backup`()
        async throws
    {
        try await withMembers(1, isSealed: true) { desk in
            let job = try desk.job { [keyFile = desk.keyFile] word in
                if word == "compressing" { try? Desk.writeKey(2, to: keyFile) }
            }
            await #expect(throws: OperatorError.self) {
                try await job.run(BackupJob.BackupOptions())
            }
            #expect(try desk.stored() == [])
        }
    }

    @Test func `backups whose key was removed are named, and are not recoverable`() async throws {
        try await withMembers(1, isSealed: true) { desk in
            let spec = try #require(try desk.cluster.record()).accepted.spec.backup
            let old = try await desk.job().run(BackupJob.BackupOptions())
            try Desk.writeKey(2, to: desk.keyFile)
            try desk.job().look()
            #expect(desk.cluster.observedBackups(spec)?.missingKey == old.keyID)

            let new = try await desk.job().run(BackupJob.BackupOptions())
            let seen = try #require(desk.cluster.observedBackups(spec))
            #expect(seen.missingKey == nil && seen.oldest?.name == new.name)
            #expect(seen.keyWarning?.contains(old.name) == true)
        }
    }

    @Test func `never two at once: who comes second is told how far the first one is`()
        async throws
    {
        try await withMembers(1) { desk in
            try #require(unsafe mkfifo(desk.gate, 0o600) == 0)
            let (words, teller) = AsyncStream.makeStream(of: String.self)
            let (job, second) = (try desk.job { teller.yield($0) }, try desk.job())
            let first = Task {
                defer { teller.finish() }
                return try await job.run(BackupJob.BackupOptions())
            }
            for await word in words where word == "checking the snapshot of orders-0" { break }
            let error = await #expect(throws: OperatorError.self) {
                try await second.run(BackupJob.BackupOptions())
            }
            #expect(error?.code == .locked)
            #expect(error?.what.contains("checking the snapshot of orders-0") == true)
            _ = try await Program.run("/bin/sh", ["-c", "echo >\(desk.gate)"])
            let backup = try await first.value
            #expect(try desk.stored() == [backup.name])
        }
    }

    @Test func `nothing is written below the mount point of a store whose disk is not mounted`()
        async throws
    {
        try await withMembers(1) { desk in
            let job = try desk.job()
            let backup = try await job.run(Self.scheduled)
            try FileDisk().rename(desk.store, to: desk.store + ".away")
            try FileDisk().createDirectory(desk.store)
            try desk.beginAnew()
            let error = await #expect(throws: OperatorError.self) {
                try await job.run(Self.scheduled)
            }
            #expect(error?.code == .store)
            #expect(error?.what.contains("mount it") == true)
            #expect(try FileDisk().list(desk.store) == [])
            try FileDisk().removeAll(desk.store)
            try FileDisk().rename(desk.store + ".away", to: desk.store)
            let next = try await job.run(Self.scheduled)
            #expect(try Set(desk.stored()) == [backup.name, next.name])
            // A look that finds the folder only blames no backup.
            try FileDisk().rename(desk.store, to: desk.store + ".away")
            try FileDisk().createDirectory(desk.store)
            try job.look()
            #expect(try desk.complaint().contains("is missing data that this operator wrote"))
        }
    }

    @Test func `what is packed when the store goes away is stored when it is back`() async throws {
        var left: Desk?
        try await withMembers(1) { desk in
            left = desk
            let job = try desk.job { [store = desk.store] word in
                guard word == "compressing" else { return }
                try? FileDisk().rename(store, to: store + ".away")
                try? FileDisk().replace(store, with: [])
            }
            let error = await #expect(throws: OperatorError.self) {
                try await job.run(Self.scheduled)
            }
            #expect(error?.code == .store)
        }
        let desk = try #require(left)
        let packed = try desk.packed()
        #expect(packed.count == 1)
        try FileDisk().remove(desk.store)
        try FileDisk().rename(desk.store + ".away", to: desk.store)
        // The members are gone by now: whoever began anew would find nobody.
        let backup = try await desk.job().run(Self.scheduled)
        #expect(packed == [backup.name])
        #expect(try desk.stored() == packed)
    }

    @Test func `a spooled object that a power loss has damaged is not uploaded`() async throws {
        try await withMembers(1) { desk in
            let job = try desk.job { [store = desk.store] word in
                guard word == "compressing" else { return }
                try? FileDisk().rename(store, to: store + ".away")
                try? FileDisk().replace(store, with: [])
            }
            await #expect(throws: OperatorError.self) { try await job.run(Self.scheduled) }
            let packed = try desk.packed()
            let name = try #require(packed.first)
            let path = "\(desk.cluster.backups.path)/spool/\(name).object"
            let object = try FileDisk().open(path, .write)
            try object.write([UInt8](repeating: 0, count: 4), at: 0)
            object.close()
            try FileDisk().remove(desk.store)
            try FileDisk().rename(desk.store + ".away", to: desk.store)
            let backup = try await desk.job().run(Self.scheduled)
            #expect(backup.name != name)
            #expect(try desk.stored() == [backup.name])
        }
    }

    @Test func `a failure to prune is a warning until pruning succeeds`() async throws {
        try await withMembers(1) { desk in
            // A symbolic link to itself makes listing the store fail.
            let loop = "\(desk.store)/\(Sample.name.namespace)/\(Sample.name.name)/loop"
            let job = try desk.job { step in
                if step == "pruning old backups" { try? FileDisk().link(loop, to: loop) }
            }
            let backup = try await job.run(BackupJob.BackupOptions())
            #expect(desk.warnings.count == 1)
            #expect(desk.warnings.first?.contains("cannot prune") == true)
            #expect(try desk.complaint().contains(backup.name))
            try FileDisk().remove(loop)
            _ = try await desk.job().run(BackupJob.BackupOptions())
            #expect(desk.warnings.isEmpty)
        }
    }

    @Test func `retention goes on while backups fail, and keeps the newest`() async throws {
        try await withMembers(1) { desk in
            let job = try desk.job()
            for _ in 1...4 { _ = try await job.run(BackupJob.BackupOptions()) }
            try desk.keepLast(3)
            let failing = try BackupJob(of: desk.cluster, memberBinary: "/bin/false") { _ in }
            for _ in 1...3 {
                await #expect(throws: OperatorError.self) {
                    try await failing.run(BackupJob.BackupOptions())
                }
            }
            #expect(try desk.contents().kept.count == 3)
        }
    }

    @Test func `an unreadable backup does not count towards retention`() async throws {
        try await withMembers(1) { desk in
            try desk.keepLast(3)
            let job = try desk.job()
            for _ in 1...3 { _ = try await job.run(BackupJob.BackupOptions()) }
            let newest = try #require(try desk.contents().backups.last)
            // The job has this manifest cached, so listing the store does not reveal the change.
            try FileDisk().replace(desk.manifestPath(of: newest), with: [])
            _ = try await job.run(BackupJob.BackupOptions())
            #expect(try desk.contents().kept.count == 3)
            #expect(desk.warnings.first?.contains(newest.name) == true)
        }
    }
}
