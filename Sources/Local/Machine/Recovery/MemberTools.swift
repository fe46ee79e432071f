package import Controller
package import DiskIO
package import Planning
import StateFiles
import Storage

/// `etcd-member` as a tool, and a real etcd that serves nobody but the operator.
package struct MemberTools: RecoveryTools {
    private let runner: ToolRunner
    private let programs: any ProgramStore
    private let disk: any Disk

    package init(events: FileEvents, programs: any ProgramStore, disk: any Disk) {
        runner = ToolRunner(events: events)
        self.programs = programs
        self.disk = disk
    }

    package func salvage(_ copy: SurvivorCopy) async throws(OperatorError) -> Recovery.Salvaged {
        if let etcd = copy.etcd { return try await force(etcd, copy) }
        let snapshot = copy.folder + "/salvaged.db"
        let output = try await runner.run(
            programs.embeddedPath,
            [
                "snapshot", "salvage", "--data-dir", copy.data, "--output", snapshot,
                "--write-out", "json",
            ],
            log: copy.folder + "/salvage.log"
        )
        guard let line = output.split(separator: "\n").last(where: { $0.hasPrefix("{") }),
            let result = try? JSON.decode(SalvageResult.self, from: Array(line.utf8))
        else {
            throw OperatorError(
                .process,
                "`snapshot salvage` printed no result: \(output.suffix(300))"
            )
        }
        return Recovery.Salvaged(
            snapshot: snapshot,
            hasHash: true,
            revision: result.revision,
            bump: 0
        )
    }

    package func traits(of path: String) async throws(OperatorError) -> DatabaseTraits {
        try await DatabaseTraits.read(path, binary: programs.embeddedPath, runner: runner)
    }

    package func enforcesAuthentication(_ binary: String) async throws(OperatorError) -> Bool {
        // All releases report the same etcd version, but this flag came with authentication.
        let arguments = ["snapshot", "restore", "--help"]
        let help = try await runner.answer(of: binary, arguments, within: .seconds(30))
        return help.contains("set-root-users")
    }

    private struct SalvageResult: Decodable {
        let revision: Int64
    }

    /// A real etcd applies its log only while it runs. Before, all of it is taken for committed,
    /// since etcd drops what is not. Its URLs are known to nobody.
    private func force(
        _ etcd: String,
        _ copy: SurvivorCopy
    ) async throws(OperatorError) -> Recovery.Salvaged {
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
        let member = try LoneMember(copy.name, on: copy.data, certificateIn: copy.folder)
        let log = copy.folder + "/forced.log"
        let database = copy.data + "/member/snap/db"
        var known: Int64?
        while true {
            let process = try member.start(etcd, ["--force-new-cluster"], by: runner, log: log)
            var revision = await member.revision(of: process)
            try await process.end(patience: .seconds(60))
            if Task.isCancelled { throw OperatorError(.process, "the operator is stopping") }
            if revision == nil {
                let words = MemberLog(path: log, disk: disk).tail()
                guard words.contains(MemberTools.farewell) else {
                    let cause = ExitCause(.code(1), log: words, data: copy.data, on: disk)
                    throw OperatorError(
                        cause.saysDataIsLost ? .damaged : .process,
                        "etcd did not become healthy on a copy of the surviving member's data",
                        at: log
                    )
                }
                // Who was led out of its cluster serves nobody any more. Others may have told it
                // so before it had all of its log in its database: then it goes on from there.
                let reader = try SnapshotReader(memberBinary: programs.embeddedPath)
                let reached = try await reader.facts(of: database).hashRevision
                if reached == known { revision = reached }
                known = reached
            }
            guard let revision else { continue }
            return Recovery.Salvaged(
                snapshot: database,
                hasHash: false,
                revision: revision,
                bump: 0
            )
        }
    }

    /// What a real etcd says when it finds in its log, or hears from others, that it was removed.
    private static let farewell = "permanently removed from the cluster"

    package func restore(_ member: FirstMember) async throws(OperatorError) {
        var arguments = [
            "snapshot", "restore", member.snapshot, "--data-dir", member.data, "--name",
            member.name,
            "--initial-cluster", "\(member.name)=\(member.peerURL)",
            "--initial-advertise-peer-urls", member.peerURL,
            "--initial-cluster-token", member.token,
            "--backend", member.isEtcd ? "bbolt" : "lmdb",
        ]
        // Where nobody has ever seen its revisions they may stay as they are.
        if member.salvaged.bump > 0 {
            arguments += ["--bump-revision", "\(member.salvaged.bump)", "--mark-compacted"]
        }
        if member.disablesAuth { arguments.append("--disable-auth") }
        if let file = member.rootUsersFile { arguments += ["--set-root-users", file] }
        if !member.salvaged.hasHash { arguments.append("--skip-hash-check") }
        _ = try await runner.run(programs.embeddedPath, arguments, log: member.log)
    }
}
