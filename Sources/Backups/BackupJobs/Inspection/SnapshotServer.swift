import Adapters
import Backup
import CLinux
import ClusterModel
package import Controller
import DiskIO
import ProcessesAndFiles
import Synchronization

/// Serves a cluster's past or current data from a temporary `etcd-member`, whatever its engine.
package final class SnapshotServer: Sendable {
    package struct Endpoint: Sendable {
        package let url: String
        package let revision: Int64
        /// The paths of the CA, and of a client certificate with its key.
        package let authority: String
        package let identity: String
    }

    private let process = Mutex<ToolProcess?>(nil)
    private let killSwitch = Mutex<KillSwitch?>(nil)

    package init() {}

    /// Returns once the member serves. Disables fsync for the rest of this process.
    ///
    /// - Parameter folder: An empty directory that only the caller can read, and cleans up.
    package func start(
        _ snapshot: ClusterSnapshot,
        in folder: String,
        tell: (String) -> Void
    ) async throws(OperatorError) -> Endpoint {
        // No copy needs to survive a crash. If this is not permitted, the start only takes longer.
        _ = clinux_skip_syncs()
        let disk = FileDisk()
        let events = try FileEvents()
        let programs = MemberProgram(folder: folder, embedded: nil, on: disk, events: events)
        let tools = MemberTools(events: events, programs: programs, disk: disk)
        let path = try await Self.load(snapshot, in: folder, with: tools, tell: tell)
        let member = try TemporaryMember("past", on: folder + "/data", certificateIn: folder)
        var parameters = SeedParameters(
            snapshot: path,
            // The checksum was verified during the download.
            salvaged: .init(snapshot: path, hasHash: false, revision: 0, bump: 0),
            data: member.data,
            name: member.name,
            peerURL: member.peerURL,
            token: member.name,
            isEtcd: false,
            // The passwords from that time are unknown.
            disablesAuth: true,
            log: folder + "/restore.log"
        )
        parameters.extendsLeases = true
        do throws(OperatorError) {
            try await tools.restore(parameters)
        } catch {
            throw snapshot.rename(path, of: folder, in: error)
        }
        try onDisk { () throws(DiskError) in try disk.removeAll(path) }
        tell("starting a temporary member")
        let running = try member.start(
            programs.embeddedPath,
            ["--quota-backend-bytes=-1"],
            by: ToolRunner(events: events),
            log: folder + "/member.log"
        )
        process.withLock { $0 = running }
        let armed = try KillSwitch(for: running)
        killSwitch.withLock { $0 = armed }
        guard let revision = await member.revision(of: running), let files = member.files else {
            throw Self.failure("did not become healthy", in: folder)
        }
        return Endpoint(
            url: member.clientURL,
            revision: revision,
            authority: files.authorities,
            identity: files.certificate
        )
    }

    /// Returns a snapshot file or staged data, for `snapshot restore`. Staging a point in the delta
    /// log saves writing it out as a snapshot first.
    private static func load(
        _ snapshot: ClusterSnapshot,
        in folder: String,
        with tools: MemberTools,
        tell: (String) -> Void
    ) async throws(OperatorError) -> String {
        let (disk, path) = (FileDisk(), folder + "/snapshot.db")
        guard case .past(let plan) = snapshot, plan.revision >= plan.backup?.revision ?? 0 else {
            try await snapshot.write(to: path, tell: tell)
            tell("loading \(snapshot.name)")
            try onDisk { () throws(DiskError) in
                let size = try disk.status(path)?.size ?? 0
                try disk.checkRoom(for: size, to: "load \(snapshot.name) in", folder)
            }
            return path
        }
        var replay = try Replay(beside: path)
        (replay.keptBytes, replay.isDurable) = (snapshot.inspectedBytes, false)
        try await plan.fetch(into: &replay, tell: tell)
        try replay.beginRound()
        try replay.add(users: plan.users?.replacement)
        let (work, staged) = (replay.work, folder + "/staged")
        tell("loading \(snapshot.name)")
        let log = folder + "/stage.log"
        try await tools.stage(
            staged,
            snapshot: path,
            segments: replay.segments,
            upTo: plan.revision,
            log: log
        )
        try onDisk { () throws(DiskError) in
            for used in [path, work] { try disk.removeAll(used) }
        }
        return staged
    }

    /// Returns after `stop`, and throws if the member exits without it.
    package func wait(in folder: String) async throws(OperatorError) {
        await process.withLock { $0 }?.waitForEnd()
        if process.withLock({ $0 != nil }) { throw Self.failure("has exited", in: folder) }
    }

    package func stop() { process.withLock { $0.take() }?.kill() }

    /// Quotes the log, because that is removed with the directory.
    private static func failure(_ what: String, in folder: String) -> OperatorError {
        let log = MemberLog(path: folder + "/member.log", disk: FileDisk()).tail()
        let last = log.split(separator: "\n").last.map { ": \($0)" } ?? ""
        return OperatorError(.process, "the temporary member \(what)\(last)")
    }
}
