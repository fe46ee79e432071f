import Backup
package import ClusterAPI
package import Controller
import DiskIO
import EtcdAdmin
import EtcdClient
import EtcdProto
import FoundationEssentials
import Machine
import NIOCore
import NIOPosix
package import Planning
import StateFiles
import Synchronization
import SystemClock

/// Restores what a cluster held at some moment into a member that serves nobody, and finds out
/// whether it has all of it and takes writes.
package final class RestoreDrill: Sendable {
    /// What was found to be there.
    package struct Outcome: Hashable, Sendable {
        package let revision: Int64
        package let keys: Int64
        package let hash: UInt32
        /// From the first byte that was fetched until the member had served all of it.
        package let took: Duration
    }

    private let runner: ToolRunner
    private let tools: MemberTools
    private let snapshots: SnapshotReader
    private let memberBinary: String?
    /// What the member runs.
    private let program: String
    private let isEtcd: Bool
    /// False for a pinned `etcd-member` that runs without TLS, because it may predate it.
    private let usesTLS: Bool
    /// The member, while it serves.
    private let process = Mutex<ToolProcess?>(nil)

    /// - Parameters:
    ///   - record: The cluster's, whose members' own program is taken; nil: as the engine says.
    ///   - root: The state directory that has their programs; nil where nothing is known of it.
    ///   - memberBinary: Nil: `etcd-member` beside this program.
    package init(
        of engine: ClusterSpec.Engine,
        _ record: ClusterRecord? = nil,
        in root: String? = nil,
        memberBinary: String?
    ) throws(OperatorError) {
        let events = try FileEvents()
        let programs = MemberProgram(
            folder: (root ?? "") + "/bin",
            embedded: memberBinary,
            on: FileDisk(),
            events: events
        )
        runner = ToolRunner(events: events)
        tools = MemberTools(events: events, programs: programs, disk: FileDisk())
        snapshots = try SnapshotReader(memberBinary: memberBinary)
        self.memberBinary = memberBinary
        if let record, let launch = record.members.compactMap({ $0.lastGood ?? $0.launch }).last {
            program = try programs.path(of: launch, in: record)
            isEtcd = !launch.isEmbedded
            usesTLS = !launch.isEmbedded || launch.tls != nil
        } else if programs.path(of: engine).isEmpty {
            // The spec names only an image. The work Pod installs it once it is rolled out.
            program = programs.embeddedPath
            isEtcd = false
            usesTLS = true
        } else {
            program = programs.path(of: engine)
            isEtcd = if case .etcd = engine { true } else { false }
            usesTLS = true
        }
    }

    /// Ends the member at once, for a process that ends itself.
    package func abandon() {
        process.withLock { process in
            // Whoever waits for it to serve holds it too.
            process?.kill()
            process = nil
        }
    }

    /// - Parameters:
    ///   - folder: An empty one, which is left to the caller with all that is in it.
    ///   - log: A file for what the member has to say.
    /// - Throws: `damaged` where the store does not have what was saved.
    package func run(
        _ past: PastSnapshot,
        in folder: String,
        log: String,
        tell: (String) -> Void
    ) async throws(OperatorError) -> Outcome {
        try past.checkForGap()
        let begun = monotonicNow()
        try checkRoom(for: past, in: folder)
        let path = folder + "/past.db"
        try await past.write(to: path, memberBinary: memberBinary, tell: tell)
        tell("checking \(past.name)")
        let facts = try await snapshots.facts(of: path)
        if past.isBackup, facts.hash != past.backup.hash {
            throw OperatorError(
                .damaged,
                "\(past.name) does not match the hash in its manifest"
            )
        }
        tell("restoring \(past.name) into a temporary member")
        // With all that has changed since the backup it may be far larger than that.
        try onDisk { () throws(DiskError) in
            let size = try FileDisk().status(path)?.size ?? 0
            try FileDisk().checkRoom(for: 2 * size, to: "restore \(past.name) in", folder)
        }
        let member = try TemporaryMember(
            "drill",
            on: folder + "/data",
            certificateIn: usesTLS ? folder : nil
        )
        try await tools.restore(
            FirstMember(
                snapshot: path,
                salvaged: .init(
                    snapshot: path,
                    hasHash: try hasHash(path),
                    revision: facts.hashRevision,
                    bump: 0
                ),
                data: member.data,
                name: member.name,
                peerURL: member.peerURL,
                token: member.name,
                isEtcd: isEtcd,
                // Nobody knows the passwords of then.
                disablesAuth: true,
                log: folder + "/restore.log"
            )
        )
        try start(member, log: log)
        defer { abandon() }
        try await compare(member, facts, past.name, log: log)
        let took = monotonicNow() - begun
        return Outcome(
            revision: facts.hashRevision,
            keys: facts.keys,
            hash: facts.hash,
            took: .seconds(took.components.seconds + 1)
        )
    }

    /// What is fetched, what is made of it, and the member's own log.
    private func checkRoom(for past: PastSnapshot, in folder: String) throws(OperatorError) {
        let size = 3 * past.backup.snapshot.size
        try onDisk { () throws(DiskError) in
            try FileDisk().checkRoom(for: size, to: "restore \(past.name) in", folder)
        }
    }

    private func hasHash(_ path: String) throws(OperatorError) -> Bool {
        let file = try onDisk { () throws(DiskError) in try FileDisk().open(path, .read) }
        defer { file.close() }
        return try SnapshotTrailer.isThere(in: file)
    }

    private func start(_ member: TemporaryMember, log: String) throws(OperatorError) {
        // A backup may be larger than what etcd allows where nobody has said anything.
        let options = ["--quota-backend-bytes=-1"]
        let started = try member.start(program, options, by: runner, log: log)
        process.withLock { $0 = started }
    }

    private func compare(
        _ member: TemporaryMember,
        _ facts: SnapshotFacts,
        _ name: String,
        log: String
    ) async throws(OperatorError) {
        let running = process.withLock { $0 }
        guard let running, await member.revision(of: running) != nil else {
            throw OperatorError(
                .process,
                "the member restored from \(name) did not become healthy",
                at: log
            )
        }
        let client = member.access.client(
            of: member.clientURL,
            group: MultiThreadedEventLoopGroup.singleton
        )
        let difference: String?
        do throws(EtcdClientError) {
            difference = try await RestoreDrill.difference(client, facts)
        } catch {
            await client.close()
            throw OperatorError(
                .member,
                "a request to the member restored from \(name) failed: \(error)",
                at: log
            )
        }
        await client.close()
        if let difference {
            throw OperatorError(.damaged, "the member restored from \(name) \(difference)")
        }
    }

    /// Nil: it has what the file holds, and takes writes.
    private static func difference(
        _ client: EtcdClient,
        _ facts: SnapshotFacts
    ) async throws(EtcdClientError) -> String? {
        let revision = facts.hashRevision
        // To etcd before 3.6 the revision that was compacted last is gone; 0 is the newest.
        let asked = revision > facts.compactRevision ? revision : 0
        // It reads all that there is.
        let hash = try await client.hashKV(revision: asked, timeout: .minutes(10))
        guard hash.hash == facts.hash, hash.compactRevision == facts.compactRevision else {
            return "has HashKV \(hash.hash) at revision \(revision), expected \(facts.hash)"
        }
        var everything = RangeRequest()
        (everything.key, everything.rangeEnd) = (Data([0]), Data([0]))
        everything.revision = revision
        everything.countOnly = true
        let count = try await client.range(everything, timeout: .minutes(10)).count
        guard count == facts.keys else {
            return "has \(counted(Int(count), "key")), expected \(facts.keys)"
        }
        var write = PutRequest()
        (write.key, write.value) = (Data("drill".utf8), Data("passed".utf8))
        let written = try await client.put(write).header.revision
        // Leases that have ended since have made revisions too.
        return written > revision
            ? nil : "wrote revision \(written), expected more than \(revision)"
    }
}
