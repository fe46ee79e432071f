import Backup
import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
import EtcdProto
import Glibc
package import ProcessesAndFiles

/// Continuously saves a cluster's changes to the delta log, until the spec changes or an error
/// stops it (safety rules 24 to 26).
///
/// Like `BackupJob`, it runs as a separate process. The next job requests any unsaved changes from
/// the cluster again.
package struct DeltaJob: Sendable {
    private let cluster: ClusterDirectory
    private let directory: LogDirectory
    private let memberBinary: String?
    /// Whether another operator now manages the cluster.
    private let isSuperseded: @Sendable () -> Bool

    /// The job outlives the operator that started it, unless the store refuses its uploads: the
    /// next operator may have other credentials.
    ///
    /// - Parameter parent: The process ID of that operator; nil for this process's parent.
    package init(
        of cluster: ClusterDirectory,
        in state: StateDirectory,
        memberBinary: String? = nil,
        parent: Int32? = nil
    ) {
        (self.cluster, self.memberBinary) = (cluster, memberBinary)
        directory = LogDirectory(of: cluster.backups)
        // The parent may not have recorded its process ID yet.
        let known = [state.lastOperatorPID, parent ?? getppid()]
        isSuperseded = { state.lastOperatorPID.map { !known.contains($0) } ?? false }
    }

    package func run() async throws(OperatorError) {
        let record = try cluster.bootstrappedRecord()
        if record.isPastLastFlush { return }
        let lock = try directory.place.hold(
            "another process is already writing the delta log of \(cluster.name)"
        )
        defer { lock.release() }
        var interrupted: InterruptedSession?
        do throws(OperatorError) {
            do throws(OperatorError) {
                try await follow(record, &interrupted)
            } catch {
                try await interrupted?.saveRest()
                throw error
            }
            try await interrupted?.saveRest()
        } catch {
            // A restore, a recovery or a planned stop terminates the members, which ends the log.
            if let now = try? cluster.record(),
                now.activity.recovery != nil || now.incarnation != record.incarnation
                    || now.isMeantToStop && error.code == .member
            {
                return
            }
            // The status reports the error until the next job starts.
            var seen = directory.observation(of: record)
            seen.failure = error.description
            try? directory.save(seen)
            throw error
        }
    }

    /// The last watch on an external etcd, which stops without a final flush. If no other watch
    /// follows, this one may have the only copy of the last changes.
    private struct InterruptedSession {
        let session: DeltaSession
        let ended: Timestamp

        nonisolated(nonsending) func saveRest() async throws(OperatorError) {
            try await session.saveRest(ended: ended)
        }
    }

    private func follow(
        _ record: ClusterRecord,
        _ interrupted: inout InterruptedSession?
    ) async throws(OperatorError) {
        let writer = try DeltaWriter(record, cluster, directory)
        // The queued segments are the only copy, and there is no space for more.
        if writer.isQueueFull, case .waits = writer.makeRoom() { throw DeltaJob.queueFull }
        try await writer.waitForRoom()
        let members = host.members(cluster)
        var starts = writer.starts
        var losses = 0
        var lostURL: String?
        var isStart = true
        while true {
            // Reread the record, because the membership may have changed.
            guard let now = try cluster.record(), now.uid == record.uid,
                now.incarnation == record.incarnation
            else { return }
            // `StopJob` needs the lock, and saves the rest.
            if now.isMeantToStop, losses > 0 || now.isPastLastFlush { return }
            let source: BackupSource
            do throws(OperatorError) {
                source = try await .choose(of: now, avoiding: lostURL, members)
                let tools = isStart ? try host.snapshots(memberBinary) : nil
                try await writer.confirmHistory(of: now, on: source, members, startingWith: tools)
                isStart = false
            } catch {
                // No member serves during a leader election, which is brief.
                losses += 1
                guard error.code == .member, losses < 10 else { throw error }
                await host.sleep(.seconds(1), nil)
                continue
            }
            let client = members.connect(to: source.url)
            let session = DeltaSession(
                record,
                cluster,
                writer,
                client,
                from: starts[0],
                copyUsers: { () async throws(OperatorError) in
                    try await writer.users.copy(from: source, members, host.snapshots(memberBinary))
                },
                isSuperseded: isSuperseded
            )
            interrupted = nil
            let end = try await run(session, from: starts[0], on: client, record)
            var present: Int64?
            switch end {
            case .flaw(.compacted), .flaw(.killed), .flaw(.tooLarge):
                present = try? await client.readHeader().revision
            default: break
            }
            await client.close()
            switch end {
            case .lost(let next, let why):
                lostURL = source.url
                if record.isExternal {
                    interrupted = .init(session: session, ended: host.clocks.wallNow())
                }
                // Count attempts without progress: a member that refuses once will refuse again.
                losses = next > starts[0] ? 0 : losses + 1
                if losses == 10 { throw OperatorError(.member, "cannot watch any member: \(why)") }
                starts = [next] + starts.filter { $0 > next }
                await host.sleep(.seconds(1), nil)
            case .flaw(let flaw) where starts.count > 1:
                // Resume after the newest full backup, which is more recent.
                starts.removeFirst()
                writer.begin(at: starts[0], after: flaw)
            case .flaw(let flaw):
                try writer.ask(forFull: flaw.description)
                guard let present else {
                    throw OperatorError(
                        .refused,
                        "the delta log must restart from a new full backup: \(flaw)"
                    )
                }
                // The revisions after that backup could also be compacted before it is stored, so
                // save all changes from now on while it is taken.
                starts = [present + 1]
                writer.begin(at: starts[0], after: flaw)
            case .queueFull: throw DeltaJob.queueFull
            case .failed(let error): throw error
            case .changed: return try cluster.announceEndOfLog(of: record, writer.fence)
            }
        }
    }

    private func run(
        _ session: DeltaSession,
        from start: Int64,
        on client: any JobClient,
        _ record: ClusterRecord
    ) async throws(OperatorError) -> DeltaSession.End {
        // A job that dies while it has nothing to receive has another cause.
        guard let present = try? await client.readHeader().revision, present >= start else {
            return await session.run()
        }
        let deaths = try directory.noteAttempt(at: start, of: record.timelineName)
        let end = deaths >= 2 ? .flaw(.killed(start)) : await session.run()
        try directory.forgetAttempts()
        return end
    }

    private static let queueFull = OperatorError(
        .store,
        "the local queue of delta log segments waiting for upload is full",
        remedy: "fix the backup store before the cluster compacts the newer revisions"
    )

}

extension ClusterRecord {
    /// Whether a planned stop no longer keeps the members serving for the delta log.
    var isPastLastFlush: Bool {
        isMeantToStop && (plannedStop?.stage ?? .flushing) != .flushing
    }
}
