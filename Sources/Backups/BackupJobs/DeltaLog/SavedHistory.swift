import Adapters
import Backup
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import EtcdProto
import ProcessesAndFiles

/// The newest data that a store has of a cluster's timeline. Nothing may continue that data unless
/// the cluster has it too, or a restore would join two histories.
struct SavedHistory: Sendable {
    private let directory: LogDirectory
    /// The last segments, in order.
    private let segments: [DeltaObject]
    private let backup: Backup?
    /// A backup that was taken after a revert.
    private let astray: Backup?
    /// False if the store was unreachable, and this history comes from local state.
    let isListed: Bool
    /// What a `CreationCheck` of an external etcd works with; nil to do without one.
    var workspace: (path: String, tools: any SnapshotTools)?

    /// - Parameter remembered: The backups to use if there is no listing.
    init(
        of timelineName: String,
        in contents: BackupSeries.Contents?,
        remembered: [Backup] = [],
        _ directory: LogDirectory
    ) {
        self.directory = directory
        isListed = contents != nil
        let own: [Backup] = (contents?.trusted ?? remembered).filter {
            $0.timelineName == timelineName && $0.cause != .safety
        }
        let highest = own.map(\.revision).max()
        backup = own.last { $0.revision == highest }
        astray = own.first { $0.isAstray == true }
        let all: [DeltaObject] = contents?.deltas ?? []
        var end: Int64 = 0
        for segment in all where segment.timelineName == timelineName {
            end = max(end, segment.last)
        }
        let start = end - Int64(LogTail.length)
        segments = all.filter { $0.timelineName == timelineName && $0.last > start }
            .sorted { $0.last < $1.last }
    }

    private var logEnd: Int64 { segments.last?.last ?? 0 }

    private func knownRevert(of record: ClusterRecord) -> String? {
        if let astray { return "backup \(astray.name) does not continue the delta log" }
        return directory.revert(of: record.timelineName)
    }

    /// The tail of the log and the highest saved revision; nil if there is nothing to compare.
    private func newestChanges(of record: ClusterRecord) throws(OperatorError) -> (LogTail, Int64)?
    {
        var tail = directory.tail(of: record.timelineName)
        let end: Int64 = max(tail.last, logEnd, backup?.revision ?? 0)
        // Every copy of the disks has the data that the timeline began with.
        let shared = record.origin?.isRebuild == true ? record.origin?.firstRevision : nil
        guard end > max(1, shared ?? 0) else { return nil }
        if tail.last < end, logEnd == end {
            let spec = record.accepted.spec.backup
            let series = try BackupSeries(of: record.cluster, spec, timeout: .seconds(10))
            let ring = try spec.keyRing()
            let stored = try storing { () throws(StoreError) in try series.tail(of: segments, ring)
            }
            if stored.last > tail.last { tail = stored }
        }
        return (tail, end)
    }

    /// Evidence that a stopped member's last changes belong to a different history; nil if there is
    /// none.
    func revert(shownBy changes: Delta, of record: ClusterRecord) throws(OperatorError) -> String? {
        if let evidence = knownRevert(of: record) { return evidence }
        let revision = try newestChanges(of: record)?.0.firstDifference(from: changes)
        return revision.map { "its revision \($0) differs from the delta log's" }
    }

    func check(
        _ record: ClusterRecord,
        on source: BackupSource,
        _ members: any JobMembers
    ) async throws(OperatorError) -> HistoryVerdict {
        guard record.isExternal else { return try await compare(record, on: source, members) }
        let probes = await members.lookPatiently(at: source.candidates).map(\.probe)
        guard probes.contains(where: { $0.isServing && $0.clusterID == record.clusterID }) else {
            throw OperatorError(.member, "no member of \(record.cluster) is healthy")
        }
        // A restore that raises the revision also compacts all that could be compared.
        let verdict: HistoryVerdict =
            if let evidence = record.divergence(shownBy: probes) { .reverted(evidence) } else {
                try await compare(record, on: source, members)
            }
        if verdict == .unreadable { throw OperatorError(uncompared: record) }
        if case .reverted(let evidence) = verdict {
            try onDisk { () throws(DiskError) in
                try directory.note(.init(from: record.timeline, evidence: evidence))
            }
        }
        return verdict
    }

    private func compare(
        _ record: ClusterRecord,
        on source: BackupSource,
        _ members: any JobMembers
    ) async throws(OperatorError) -> HistoryVerdict {
        if let evidence = knownRevert(of: record) { return .reverted(evidence) }
        guard let (tail, end) = try newestChanges(of: record) else { return .same }
        return try await compare(tail, upTo: end, record, on: source, members)
    }

    /// Compares an external etcd with a timeline other than its record's, of which only the store
    /// has the log.
    func compareStored(
        in series: BackupSeries,
        _ record: ClusterRecord,
        on source: BackupSource,
        _ members: any JobMembers
    ) async throws(OperatorError) -> HistoryVerdict {
        let ring = try record.accepted.spec.backup.keyRing()
        let tail = try storing { () throws(StoreError) in try series.tail(of: segments, ring) }
        let end: Int64 = max(logEnd, backup?.revision ?? 0)
        return try await compare(tail, upTo: end, record, on: source, members)
    }

    private func compare(
        _ tail: LogTail,
        upTo end: Int64,
        _ record: ClusterRecord,
        on source: BackupSource,
        _ members: any JobMembers
    ) async throws(OperatorError) -> HistoryVerdict {
        let others = record.voters.map(\.clientURL).filter { $0 != source.url }
        let comparison = HistoryCheck(tail: tail, backup: backup, end: end)
        let verdict: HistoryVerdict
        do throws(MemberError) {
            verdict = try await comparison.run(on: source, others: others, members)
        } catch {
            let what = "cannot compare \(source.member) with the delta log: \(error)"
            throw OperatorError(.member, what)
        }
        guard verdict == .unknown, record.isExternal, isListed, let backup,
            let (path, tools) = workspace
        else { return verdict }
        let check = CreationCheck(backup: backup, directory: directory, scratch: path, tools: tools)
        let client = members.connect(to: source.url)
        do throws(OperatorError) {
            let verdict = try await check.run(for: record, on: client)
            await client.close()
            return verdict
        } catch {
            await client.close()
            throw error
        }
    }

    /// Whether a snapshot taken since the listing has diverged from the delta log.
    func isAstray(
        snapshotAt revision: Int64,
        of record: ClusterRecord,
        from source: BackupSource,
        _ members: any JobMembers
    ) async throws(OperatorError) -> Bool {
        // Such a snapshot belongs to the next timeline, which the operator begins by itself.
        if record.isExternal, case .reverted(let why) = try await check(record, on: source, members)
        {
            throw OperatorError(reverted: record, why)
        }
        if directory.observation(of: record).isAstray == true { return true }
        let isContinuous = record.accepted.spec.backup.continuous.isEnabled
        guard isContinuous && !record.isExternal || revision < logEnd else { return false }
        do throws(OperatorError) {
            if case .reverted = try await check(record, on: source, members) { return true }
        } catch {
            // No stored segment continues a later snapshot, so that is safe to keep.
            if revision < logEnd { throw error }
        }
        guard revision < logEnd else { return false }
        throw OperatorError(
            .member,
            "the snapshot of \(source.member) ends at revision \(revision), but revision "
                + "\(logEnd) was backed up before it"
        )
    }
}

extension DeltaWriter {
    /// Throws, and ends the log permanently, if the cluster lacks changes that were saved from it.
    ///
    /// - Parameter tools: Nil once the job has watched the cluster.
    func confirmHistory(
        of record: ClusterRecord,
        on source: BackupSource,
        _ members: any JobMembers,
        startingWith tools: (any SnapshotTools)?
    ) async throws(OperatorError) {
        var history = history
        history.workspace = tools.map { (directory.path + "/saved", $0) }
        switch try await history.check(record, on: source, members) {
        case .same: return
        case .unknown, .unreadable:
            // The log continues meanwhile. An unmet request for a full backup would keep the next
            // job from starting for as long as the store is unreachable.
            guard tools != nil, history.isListed else { return }
            try ask(forFull: "the last saved change can no longer be compared with the cluster")
        case .reverted(let evidence):
            try recordDivergence()
            throw OperatorError(reverted: record, evidence)
        }
    }
}

extension OperatorError {
    init(reverted record: ClusterRecord, _ evidence: String) {
        let cluster = record.cluster
        if record.isExternal {
            let what = "\(cluster) was restored or recreated: \(evidence)"
            self.init(.refused, what, remedy: "wait for the operator to begin a new timeline")
            return
        }
        self.init(
            .refused,
            "the disks of \(cluster) were reverted to an earlier state: \(evidence)",
            remedy: "stop the clients, take a backup and pass its name to `\(cliName) restore "
                + "\(cluster.argument) --to` to start a new delta log"
        )
    }
}
