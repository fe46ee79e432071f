import Adapters
import Backup
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import EtcdProto
import FoundationEssentials
import ProcessesAndFiles

/// Compares an external etcd with a timeline whose changes it has compacted. A key keeps its
/// creation revision through every compaction, until it is deleted.
struct CreationCheck {
    /// A saved key without a lease.
    private struct Creation: Codable {
        let key: Data
        let createRevision: Int64
    }

    /// The newest full backup of the timeline.
    let backup: Backup
    let directory: LogDirectory
    /// A directory for the saved data, which is removed afterwards.
    let scratch: String
    let tools: any SnapshotTools

    private static let pageSize: Int64 = 1000

    /// Remembers a key that has matched, which spares later checks the download.
    private var witnessPath: String { "\(directory.path)/\(backup.timelineName).witness" }

    private var savedPath: String { scratch + "/saved.db" }

    /// Never `.same`: an etcd that was restored from a snapshot has these keys too.
    func run(
        for record: ClusterRecord,
        on client: any JobClient
    ) async throws(OperatorError) -> HistoryVerdict {
        let disk = directory.disk
        if let known = try? StateFile.load(Creation.self, at: witnessPath, on: disk),
            try await creations(on: client, from: known.key, limit: 1).found[known.key]
                == known.createRevision
        {
            return .unknown
        }
        let spec = record.accepted.spec.backup
        // If this fails, the next check removes the directory.
        defer { try? disk.removeAll(scratch) }
        var failure: OperatorError?
        if try hasKey(of: backup, spec) {
            do throws(OperatorError) {
                var newest = PointInTime(backup: "latest")
                newest.wanted.timeline = backup.timelineName
                try await fetch(RestorePlan(at: newest, of: record.cluster, spec, uid: nil, nil))
            } catch {
                guard error.isLoss || error.code == .store else { throw error }
                failure = error
            }
            if failure == nil { return try await compareFetched(on: client) ?? .unknown }
        }
        return try await compareOlder(after: failure, for: record, on: client)
    }

    /// Compares the newest full backup that can be read, without the delta log.
    ///
    /// - Parameter failure: Why the timeline's last data could not be fetched.
    private func compareOlder(
        after failure: OperatorError?,
        for record: ClusterRecord,
        on client: any JobClient
    ) async throws(OperatorError) -> HistoryVerdict {
        let spec = record.accepted.spec.backup
        let series = try BackupSeries(of: record.cluster, spec)
        let contents = try storing { () throws(StoreError) in try series.recentContents() }
        let store = KeyedSeries(series, spec)
        func isServed(_ candidate: Backup) throws(OperatorError) -> Bool {
            try storing { () throws(StoreError) -> Bool in try series.probe(candidate) == nil }
        }
        // An outage is no reason to compare with older data, whose keys may all be deleted.
        if let failure, !failure.isLoss, contents.unreadableBackup("latest", of: backup.uid) == nil,
            try isServed(backup)
        {
            throw failure
        }
        for older in contents.present.reversed() where older.timeline == backup.timeline {
            guard try hasKey(of: older, spec), try isServed(older) else { continue }
            do throws(OperatorError) {
                try await fetch(RestorePlan(ListedBackup(older, in: contents, store)))
            } catch {
                if error.isLoss { continue }
                throw error
            }
            // A backup without keys says nothing about the later data.
            if let verdict = try await compareFetched(on: client) { return verdict }
        }
        return .unreadable
    }

    private func hasKey(of backup: Backup, _ spec: ClusterSpec.Backup) throws(OperatorError) -> Bool
    {
        guard let key = backup.keyID else { return true }
        return try spec.keyRing().has(key)
    }

    private func fetch(_ plan: RestorePlan) async throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try directory.disk.removeAll(scratch)
            try directory.disk.createDirectory(scratch)
        }
        let work = RestorePlan.workPath(of: savedPath)
        let replay = Replay(path: savedPath, work: work, disk: host.disk, snapshots: tools)
        try await plan.write(with: replay) { _ in }
    }

    /// Nil if the data has no key without a lease.
    private func compareFetched(on client: any JobClient) async throws(OperatorError)
        -> HistoryVerdict?
    {
        let file = try await tools.creations(in: savedPath)
        defer { file.close() }
        return try await compare(FileLines(file), on: client)
    }

    /// Both sides are in the order of their keys.
    private func compare(
        _ lines: FileLines,
        on client: any JobClient
    ) async throws(OperatorError) -> HistoryVerdict? {
        var (lines, count) = (lines, 0)
        var page: (found: [Data: Int64], last: Data?) = ([:], Data())
        while let saved = try lines.next(Creation.self) {
            count += 1
            if page.last?.lexicographicallyPrecedes(saved.key) == true {
                page = try await creations(on: client, from: saved.key, limit: Self.pageSize)
            }
            guard page.found[saved.key] == saved.createRevision else { continue }
            try onDisk { () throws(DiskError) in
                try directory.disk.createDirectory(directory.path)
                try directory.disk.replace(witnessPath, with: StateFile.encode(saved))
            }
            return .unknown
        }
        if count == 0 { return nil }
        return .reverted("no saved key has kept its creation revision (\(count) compared)")
    }

    /// - Returns: The creation revisions by key, and the last key if more follow.
    private func creations(
        on client: any JobClient,
        from key: Data,
        limit: Int64
    ) async throws(OperatorError) -> (found: [Data: Int64], last: Data?) {
        var request = RangeRequest()
        (request.key, request.rangeEnd) = (key, Data([0]))
        (request.limit, request.keysOnly) = (limit, true)
        do throws(MemberError) {
            let response = try await client.range(request)
            let pairs = response.kvs.map { ($0.key, $0.createRevision) }
            return (
                Dictionary(pairs, uniquingKeysWith: min),
                response.more ? response.kvs.last?.key : nil
            )
        } catch {
            throw OperatorError(.member, "cannot compare the etcd with its saved keys: \(error)")
        }
    }
}

extension OperatorError {
    fileprivate var isLoss: Bool { code == .damaged || code == .notFound }

    /// For `HistoryVerdict.unreadable`.
    init(uncompared record: ClusterRecord) {
        self.init(
            .refused,
            "the etcd cannot be compared with its backups, because none with keys can be read; "
                + "it may have lost its data, so it is not backed up",
            remedy: "make a backup readable, or if the etcd has the right data, run "
                + "`\(cliName) backup create \(record.cluster.argument) --take-over`"
        )
    }
}
