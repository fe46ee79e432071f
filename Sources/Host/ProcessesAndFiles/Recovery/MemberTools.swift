import Adapters
package import ClusterModel
package import Controller
package import DiskIO
import Storage

/// Implements the recovery tools with `etcd-member` subcommands and, for upstream etcd's data, a
/// temporary etcd that serves only the operator.
package struct MemberTools: RecoveryTools {
    private let runner: ToolRunner
    private let programs: any BinaryStore
    private let disk: any Disk

    package init(events: FileEvents, programs: any BinaryStore, disk: any Disk) {
        runner = ToolRunner(events: events)
        self.programs = programs
        self.disk = disk
    }

    package func salvage(_ copy: SurvivorCopy) async throws(OperatorError)
        -> Recovery.SourceSnapshot
    {
        var salvaged = try await takeSnapshot(of: copy)
        // These are only for the status, and must not prevent a recovery.
        let found = try? await traits(of: salvaged.snapshot)
        (salvaged.leases, salvaged.accounts) = (found?.leases, found?.accounts)
        return salvaged
    }

    private func takeSnapshot(of copy: SurvivorCopy) async throws(OperatorError)
        -> Recovery.SourceSnapshot
    {
        if let etcd = copy.etcd, !copy.isDamaged { return try await force(etcd, copy) }
        let snapshot = copy.folder + "/salvaged.db"
        var arguments = [
            "snapshot", "salvage", "--data-dir", copy.data, "--output", snapshot,
            "--write-out", "json",
        ]
        // The result is used without a person's approval only if nothing was dropped.
        if copy.isDamaged { arguments.append("--drop-damaged") }
        let log = copy.folder + "/salvage.log"
        let output = try await runner.run(programs.embeddedPath, arguments, log: log)
        let revision = try Self.revision(in: output, of: "snapshot salvage")
        var salvaged = Recovery.SourceSnapshot(
            snapshot: snapshot,
            hasHash: true,
            revision: revision,
            bump: 0
        )
        guard copy.isDamaged else { return salvaged }
        let failure = "`snapshot salvage` printed no position"
        let last = try toolResult(SalvagedPosition.self, in: output, failure: failure)
        let commit = last.raftIndex - min(last.entriesCommitted, last.raftIndex)
        salvaged.end = WALEnd(term: last.raftTerm, index: last.raftIndex, commit: commit)
        salvaged.dropped = last.lost.map {
            Recovery.Dropped(what: $0, newestRevision: last.newestRevision ?? revision)
        }
        return salvaged
    }

    private struct SalvagedPosition: Decodable {
        let raftTerm: UInt64
        let raftIndex: UInt64
        let entriesCommitted: UInt64
        let lost: String?
        let newestRevision: Int64?
    }

    package func stage(
        _ directory: String,
        snapshot: String?,
        segment: String?,
        log: String
    ) async throws(OperatorError) -> Int64 {
        var arguments = ["snapshot", "stage", directory, "--write-out=json"]
        if let snapshot { arguments.append("--load=\(snapshot)") }
        if let segment { arguments.append(segment) }
        let output = try await runner.run(programs.embeddedPath, arguments, log: log)
        return try Self.revision(in: output, of: "snapshot stage")
    }

    /// Loads a verified snapshot, and replays a directory of segments onto it.
    package func stage(
        _ directory: String,
        snapshot: String,
        segments: String,
        upTo revision: Int64,
        log: String
    ) async throws(OperatorError) {
        let arguments = [
            "snapshot", "stage", directory, "--load=\(snapshot)", "--skip-hash-check",
            "--revision=\(revision)", segments,
        ]
        _ = try await runner.run(programs.embeddedPath, arguments, log: log)
    }

    private static func revision(in output: String, of command: String) throws(OperatorError)
        -> Int64
    {
        try toolResult(ToolResult.self, in: output, failure: "`\(command)` printed no result")
            .revision
    }

    package func traits(of path: String) async throws(OperatorError) -> DatabaseTraits {
        try await DatabaseTraits.read(path, binary: programs.embeddedPath, runner: runner)
    }

    package func tail(
        of data: String,
        export: (after: Int64, path: String)?
    ) async throws(OperatorError) -> DatabaseEnd {
        // The embedded engine has a file in place of this directory.
        let snap = try onDisk { () throws(DiskError) in try disk.status(data + "/member/snap") }
        let database = snap?.isDirectory == true ? data + "/member/snap/db" : data
        var arguments = ["tail", database, "--write-out=json"]
        if let export { arguments += ["--after=\(export.after)", "--output=\(export.path)"] }
        let text = try await runner.answer(
            of: programs.embeddedPath,
            arguments,
            within: .seconds(10)
        )
        return try toolResult(DatabaseEnd.self, in: text, failure: "`tail` printed no result")
    }

    private struct ToolResult: Decodable {
        let revision: Int64
    }

    /// Salvages upstream etcd's data by starting it with `--force-new-cluster`, since it applies
    /// its WAL only while running. The whole WAL is marked committed first, because etcd would drop
    /// uncommitted entries. No client or peer knows the temporary member's URLs.
    private func force(
        _ etcd: String,
        _ copy: SurvivorCopy
    ) async throws(OperatorError) -> Recovery.SourceSnapshot {
        do throws(WALError) {
            try WAL.raiseCommit(on: disk, directory: copy.data + "/member/wal")
        } catch {
            if case .disk(let cause) = error { throw OperatorError(state: cause) }
            throw OperatorError(
                .damaged,
                "cannot advance the WAL's commit index: \(error)",
                at: copy.data
            )
        }
        let member = try TemporaryMember(copy.name, on: copy.data, certificateIn: copy.folder)
        let log = copy.folder + "/forced.log"
        let database = copy.data + "/member/snap/db"
        var previous: Int64?
        while true {
            let process = try member.start(etcd, ["--force-new-cluster"], by: runner, log: log)
            // Nobody else would end it if the operator exits meanwhile.
            let killSwitch = try KillSwitch(for: process)
            defer { withExtendedLifetime(killSwitch) {} }
            var revision = await member.revision(of: process, until: copy.isAbandoned)
            if revision == nil, copy.isAbandoned() {
                try await process.end(patience: .seconds(1))
                throw OperatorError(.process, "the cluster is stopping")
            }
            try await process.end(patience: .seconds(60))
            if Task.isCancelled { throw OperatorError(.process, "the operator is stopping") }
            if revision == nil {
                let logTail = MemberLog(path: log, disk: disk).tail()
                guard logTail.contains(MemberTools.removalMessage) else {
                    let cause = ExitCause(.code(1), log: logTail, data: copy.data, on: disk)
                    throw OperatorError(
                        cause.saysDataIsLost ? .damaged : .process,
                        "etcd did not become healthy on a copy of the surviving member's data",
                        at: log
                    )
                }
                // A member that was removed from its cluster exits instead of serving. Peers may
                // have notified it before it had applied its whole WAL, so restart it until its
                // revision stops advancing.
                let reader = try SnapshotReader(memberBinary: programs.embeddedPath)
                let reached = try await reader.facts(of: database).hashRevision
                if reached == previous { revision = reached }
                previous = reached
            }
            guard let revision else { continue }
            return Recovery.SourceSnapshot(
                snapshot: database,
                hasHash: false,
                revision: revision,
                bump: 0
            )
        }
    }

    /// What upstream etcd logs when it learns, from its WAL or from a peer, that it was removed.
    private static let removalMessage = "permanently removed from the cluster"

    package func restore(_ member: SeedParameters) async throws(OperatorError) {
        let cluster = member.cluster.map { "\($0.key)=\($0.value)" }.sorted()
        var arguments = [
            "snapshot", "restore", member.snapshot, "--data-dir", member.data, "--name",
            member.name,
            "--initial-cluster", cluster.joined(separator: ","),
            "--initial-advertise-peer-urls", member.peerURL,
            "--initial-cluster-token", member.token,
            "--backend", member.isEtcd ? "bbolt" : "lmdb",
        ]
        // No bump is needed if no client has ever seen the snapshot's revisions.
        if member.salvaged.bump > 0 {
            arguments += ["--bump-revision", "\(member.salvaged.bump)", "--mark-compacted"]
        }
        if member.salvaged.revokesLeases == true { arguments.append("--revoke-leases") }
        if member.extendsLeases { arguments.append("--extend-leases") }
        if member.disablesAuth { arguments.append("--disable-auth") }
        if let file = member.rootUsersFile { arguments += ["--set-root-users", file] }
        if let file = member.usersFile { arguments += ["--set-users", file] }
        if !member.salvaged.hasHash { arguments.append("--skip-hash-check") }
        arguments += member.copies.map { "\($0.key)=\($0.value)" }.sorted()
        _ = try await runner.run(programs.embeddedPath, arguments, log: member.log)
    }
}
