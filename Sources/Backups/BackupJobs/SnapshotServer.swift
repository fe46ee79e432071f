import Adapters
import CLinux
package import Controller
import DiskIO
import Machine
import Planning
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
        let (disk, path) = (FileDisk(), folder + "/snapshot.db")
        try await snapshot.write(to: path, tell: tell)
        tell("loading \(snapshot.name)")
        let file = try onDisk { () throws(DiskError) in try disk.open(path, .read) }
        defer { file.close() }
        try onDisk { () throws(DiskError) in
            try disk.checkRoom(for: try file.size(), to: "load \(snapshot.name) in", folder)
        }
        let events = try FileEvents()
        let programs = MemberProgram(folder: folder, embedded: nil, on: disk, events: events)
        let member = try TemporaryMember("past", on: folder + "/data", certificateIn: folder)
        // `snapshot restore` verifies the checksum while it loads.
        let hasHash = try SnapshotTrailer.isThere(in: file, isRight: true)
        var parameters = SeedParameters(
            snapshot: path,
            salvaged: .init(snapshot: path, hasHash: hasHash, revision: 0, bump: 0),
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
        try await MemberTools(events: events, programs: programs, disk: disk).restore(parameters)
        try onDisk { () throws(DiskError) in try disk.remove(path) }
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
