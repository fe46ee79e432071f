import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import EtcdProto
import FoundationEssentials
import Glibc
import ProcessesAndFiles
import Storage
import StorageDoubles
import SwiftProtobuf
import TestKit
import Testing

/// Backups of mock members: which member's snapshot is taken, and when a backup is refused.
@Suite(.timeLimit(.minutes(1))) struct BackupJobTests {
    /// A local cluster whose members listen at the given URLs, and its backup store.
    final class Desk {
        let store: String
        /// If a FIFO exists at this path, the snapshot check blocks until it reads a line from it.
        let gate: String
        private let folder: TemporaryDirectory
        let cluster: ClusterDirectory
        /// A script that stands in for `etcd-member`.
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

        /// Writes a key that repeats this byte 32 times.
        static func writeKey(_ byte: UInt8, to path: String) throws {
            let key = Data(repeating: byte, count: 32).base64EncodedString()
            try FileDisk().replace(path, with: Array(key.utf8), permissions: 0o600)
        }

        func job(
            report: @escaping @Sendable (String) -> Void = { _ in }
        ) throws -> BackupJob {
            try BackupJob(of: cluster, memberBinary: program, report: report)
        }

        /// Starts a new incarnation of the cluster, as a restore does.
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

        /// The backup store's state and problems, as the job has persisted them.
        func complaint() throws -> String {
            let path = cluster.backups.path + "/state.json"
            return String(decoding: try FileDisk().read(path), as: UTF8.self)
        }

        /// The names of the backups that the store has.
        func stored() throws -> [String] {
            let series = BackupSeries(of: Sample.name, in: try FolderStore(store))
            return try series.contents().backups.map(\.name)
        }

        /// The names of the spooled backups that await upload.
        func packed() throws -> [String] {
            let spool = cluster.backups.path + "/spool"
            guard try FileDisk().status(spool) != nil else { return [] }
            return try FileDisk().list(spool).filter { $0.hasSuffix(".object") }
                .map { String($0.dropLast(7)) }
        }
    }

    /// One page of zeros, and its SHA-256.
    private static let snapshot: [UInt8] =
        Array(repeating: 0, count: 512) + [
            0x07, 0x6a, 0x27, 0xc7, 0x9e, 0x5a, 0xce, 0x2a, 0x3d, 0x47, 0xf9, 0xdd, 0x2e, 0x83,
            0xe4, 0xff, 0x6e, 0xa8, 0x87, 0x2b, 0x3c, 0x22, 0x18, 0xf6, 0x6c, 0x92, 0xb8, 0x9b,
            0x55, 0xf3, 0x65, 0x60,
        ]

    private static let scheduled: BackupJob.BackupOptions = {
        var order = BackupJob.BackupOptions()
        order.cause = .scheduled
        return order
    }()

    /// Runs `body` with a cluster of `count` members. Member 1, `orders-0`, is the leader.
    ///
    /// - Parameters:
    ///   - suspect: The member that a CORRUPT alarm names.
    ///   - other: The member whose hash differs from the others'.
    ///   - behind: The member that has stopped applying writes.
    ///   - isSealed: Whether backups are encrypted.
    ///   - urls: The URLs of the members that are already running.
    func withMembers(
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

    /// Returns why the backup is refused, and checks that nothing was stored or spooled.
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

    @Test func `a backup is taken from a follower and confirmed by another member's hash`()
        async throws
    {
        try await withMembers(2) { desk in
            let backup = try await desk.job().run(BackupJob.BackupOptions())
            #expect(backup.member == "orders-1" && backup.confirmedBy == "orders-0")
            #expect(try desk.stored() == [backup.name])
        }
    }

    @Test func `rule 19: no backup is taken from a member that a CORRUPT alarm names`() async throws
    {
        // Member 3 would otherwise be chosen.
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

    @Test func `rule 19: no backup is taken from a member that has missed writes`() async throws {
        // Member 3 would otherwise be chosen.
        try await withMembers(3, behind: 3) { desk in
            let backup = try await desk.job().run(BackupJob.BackupOptions())
            #expect(backup.member == "orders-1")
        }
    }

    enum Stream: CaseIterable {
        case intact, cutOff, altered
    }

    /// `/bin/false` stands in for `etcd-member`, which only a spooled snapshot would need.
    @Test(arguments: Stream.allCases)
    func `a snapshot sent with its hash is backed up with no temporary copy, unless damaged`(
        stream: Stream
    ) async throws {
        let (name, key, value) = (
            Array("key".utf8), [UInt8]([1]), [UInt8](repeating: 7, count: 9000)
        )
        let disk = MemoryDisk()
        let writer = BoltWriter(try disk.open("/db", .create))
        try writer.begin(bucket: "key")
        try writer.add(key.span, value.span)
        _ = try writer.finish()
        var (rows, all) = (RowDigest(), RowDigest())
        rows.add(key.span, value.span)
        all.add(bucket: name.span, rows)
        let description = SnapshotDescription(
            hash: 1,
            revision: 5,
            compactRevision: -1,
            keys: 1,
            leases: 3,
            rows: all
        )
        var response = try SnapshotResponse(serializedBytes: description.field)
        response.blob = Data(try disk.read("/db"))
        if stream == .cutOff { response.blob.removeLast(4096) }
        if stream == .altered { response.blob[3 * 4096] ^= 1 }
        try await AnsweringMember.with { answers in
            (answers.status.header.memberID, answers.status.leader) = (1, 1)
            (answers.range.header.memberID, answers.members.header.memberID) = (1, 1)
            (answers.hash.hash, answers.hash.compactRevision) = (1, -1)
            answers.snapshot = response
        } _: { member in
            let desk = try Desk([member.url])
            let job = try BackupJob(of: desk.cluster, memberBinary: "/bin/false") { _ in }
            guard stream == .intact else {
                let error = await #expect(throws: OperatorError.self) { try await job.run(.init()) }
                #expect(error?.what.contains(stream == .cutOff ? "truncated" : "checksum") == true)
                #expect(try desk.stored() == [] && desk.packed() == [])
                return
            }
            let backup = try await job.run(.init())
            #expect(backup.revision == 5 && backup.leases == 3)
            #expect(backup.snapshot.size == response.blob.count + 32)
            try BackupSeries(of: Sample.name, in: try FolderStore(desk.store)).check(backup, .none)
        }
    }

    @Test func `a backup is refused when another member reports a different hash`() async throws {
        try await withMembers(2, other: 1) { desk in
            let refusal = try await refusal(of: desk)
            #expect(refusal.contains("orders-0 has a different hash"))
        }
    }

    @Test func `a backup is refused when the snapshot's hash differs from its member's`()
        async throws
    {
        try await withMembers(1, other: 1) { desk in
            let refusal = try await refusal(of: desk)
            #expect(refusal.contains("snapshot of orders-0 does not match the member's own hash"))
        }
    }

    @Test func `rule 31: a backup fails if the encryption key is replaced while it runs`()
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

    @Test func `backups whose encryption key was removed are reported as not recoverable`()
        async throws
    {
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
            #expect(seen.unencrypted == nil)
        }
    }

    @Test func `backups from before encryption was turned on are named`() async throws {
        try await withMembers(1) { desk in
            var spec = try #require(try desk.cluster.record()).accepted.spec.backup
            let old = try await desk.job().run(BackupJob.BackupOptions())
            #expect(desk.cluster.observedBackups(spec)?.unencrypted == nil)
            spec.keyFile = desk.keyFile
            #expect(desk.cluster.observedBackups(spec)?.unencrypted?.hasSuffix(old.name) == true)
        }
    }

    @Test func `a second concurrent backup is refused with the progress of the first`() async throws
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
            // A store check that finds only the empty mount point blames no particular backup.
            try FileDisk().rename(desk.store, to: desk.store + ".away")
            try FileDisk().createDirectory(desk.store)
            try job.look()
            #expect(try desk.complaint().contains("is missing data that this operator wrote"))
            // The advice to take over ends with the first check after the disk's return.
            await #expect(throws: OperatorError.self) { try await job.run(Self.scheduled) }
            try FileDisk().removeAll(desk.store)
            try FileDisk().rename(desk.store + ".away", to: desk.store)
            try job.look()
            let spec = try #require(try desk.cluster.record()).accepted.spec.backup
            let seen = try #require(desk.cluster.observedBackups(spec))
            #expect(seen.failure == nil && seen.failures == 0 && seen.unusable == nil)
        }
    }

    @Test
    func `a backup kept on local disk during a store outage is uploaded when the store returns`()
        async throws
    {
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
        // The members have stopped by now, so taking a new snapshot would fail.
        let backup = try await desk.job().run(Self.scheduled)
        #expect(packed == [backup.name])
        #expect(try desk.stored() == packed)
    }

    @Test func `a backup that was damaged on local disk while awaiting upload is not uploaded`()
        async throws
    {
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

    @Test func `a failure to prune old backups is a warning until pruning succeeds`() async throws {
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

    @Test func `retention continues while backups fail, and keeps the newest backups`() async throws
    {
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
