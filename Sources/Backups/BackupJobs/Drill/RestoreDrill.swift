import Adapters
package import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO
import EtcdClient
import EtcdProto
import FoundationEssentials
import NIOCore
import NIOPosix
import ProcessesAndFiles
import Synchronization

/// Restores a cluster's past data into an isolated temporary member, and checks that the member has
/// all of the data and accepts writes.
package final class RestoreDrill: Sendable {
    /// The data that the restored member had.
    package struct Outcome: Hashable, Sendable {
        package let revision: Int64
        package let keys: Int64
        package let hash: UInt32
        /// The time from the start of the download until the member had served all of the data.
        package let took: Duration
    }

    private let runner: ToolRunner
    private let tools: MemberTools
    private let snapshots: SnapshotReader
    private let spec: ClusterSpec?
    private let record: ClusterRecord?
    private let program: String
    private let isEtcd: Bool
    /// False for a pinned `etcd-member` that runs without TLS, because it may predate it.
    private let usesTLS: Bool
    /// The member's process, while it runs.
    private let process = Mutex<ToolProcess?>(nil)

    /// - Parameters:
    ///   - spec: Nil if no cluster is to get the data.
    ///   - record: The cluster's record, to use its members' binary; nil to use the one that
    ///     `spec` names.
    ///   - root: The state directory that holds the members' binaries; nil if unknown.
    ///   - memberBinary: Nil selects the `etcd-member` next to this binary.
    package init(
        of spec: ClusterSpec?,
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
        (self.spec, self.record) = (spec, record)
        let engine = (spec ?? ClusterSpec()).engine
        if let record, let launch = record.members.compactMap({ $0.lastGood ?? $0.launch }).last {
            // The installed program builds the data, and an older one may not read it.
            program =
                launch.isEmbedded
                ? programs.embeddedPath : try programs.path(of: launch, in: record)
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

    /// Kills the member at once, before this process exits.
    package func abandon() {
        process.withLock { process in
            // Kill it explicitly, because a task that waits for the member also holds a reference.
            process?.kill()
            process = nil
        }
    }

    /// - Parameters:
    ///   - folder: An empty directory, which the caller cleans up.
    ///   - log: A file for the member's output.
    /// - Throws: `damaged` if the store does not have the data that was saved.
    package func run(
        _ plan: RestorePlan,
        in folder: String,
        log: String,
        tell: (String) -> Void
    ) async throws(OperatorError) -> Outcome {
        try await run(plan, nil, in: folder, log: log, tell: tell)
    }

    package func run(_ file: FileSnapshot, in folder: String, log: String, tell: (String) -> Void)
        async throws(OperatorError) -> Outcome
    {
        let fetch: RestorePlan.FetchOutside = { _, path throws(OperatorError) in
            try await file.write(to: path, verifies: true) { _ in }
        }
        let plan = RestorePlan(SnapshotSource.file(file.name))
        do throws(OperatorError) {
            return try await run(plan, fetch, in: folder, log: log, tell: tell)
        } catch {
            throw ClusterSnapshot.file(file).rename(folder + "/past.db", of: folder, in: error)
        }
    }

    private func run(
        _ plan: RestorePlan,
        _ outside: RestorePlan.FetchOutside?,
        in folder: String,
        log: String,
        tell: (String) -> Void
    ) async throws(OperatorError) -> Outcome {
        try plan.checkForGap()
        try plan.checkUsers()
        let begun = monotonicNow()
        let (path, work) = (folder + "/past.db", folder + "/replay")
        var replay = Replay(path: path, work: work, disk: FileDisk(), snapshots: snapshots)
        // For the restored database, and the member's WAL.
        (replay.roomAfter, replay.reserve) = ({ 2 * $0 }, .backups)
        let written = try await plan.write(with: replay, outside: outside, tell: tell)
        tell("checking \(plan.name)")
        let facts = try await written.facts(of: path, snapshots)
        // The operator never restores an external etcd.
        if let spec, !spec.isExternal {
            try await tools.traits(of: path).checkAuthentication(of: plan.name, spec, record)
        }
        tell("restoring \(plan.name) into a temporary member")
        let member = try TemporaryMember(
            "drill",
            on: folder + "/data",
            certificateIn: usesTLS ? folder : nil
        )
        try await tools.restore(
            SeedParameters(
                snapshot: path,
                salvaged: .init(
                    snapshot: path,
                    hasHash: written.hasHash,
                    revision: facts.hashRevision,
                    bump: 0
                ),
                data: member.data,
                name: member.name,
                peerURL: member.peerURL,
                token: member.name,
                isEtcd: isEtcd,
                // The passwords from that time are unknown.
                disablesAuth: true,
                log: folder + "/restore.log"
            )
        )
        try start(member, log: log)
        defer { abandon() }
        try await compare(member, facts, plan.name, log: log)
        let took = monotonicNow() - begun
        return Outcome(
            revision: facts.hashRevision,
            keys: facts.keys,
            hash: facts.hash,
            took: .seconds(took.components.seconds + 1)
        )
    }

    private func start(_ member: TemporaryMember, log: String) throws(OperatorError) {
        // A backup may exceed etcd's default quota.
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
                "a request to the member restored from \(name) failed: "
                    + "\(Quotation(error.description))",
                at: log
            )
        }
        await client.close()
        if let difference {
            throw OperatorError(.damaged, "the member restored from \(name) \(difference)")
        }
    }

    /// Describes how the member differs from the snapshot; nil if it matches and accepts writes.
    private static func difference(
        _ client: EtcdClient,
        _ facts: SnapshotFacts
    ) async throws(EtcdClientError) -> String? {
        let revision = facts.hashRevision
        // etcd before 3.6 rejects the compaction revision itself as compacted; 0 means the latest.
        let asked = revision > facts.compactRevision ? revision : 0
        // Hashing reads the whole database, so it needs a long timeout.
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
        // Leases that have expired since may have added revisions too.
        return written > revision
            ? nil : "wrote revision \(written), expected more than \(revision)"
    }
}
