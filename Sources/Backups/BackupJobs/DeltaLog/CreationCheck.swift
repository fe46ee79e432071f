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
        if let key = backup.keyID, try !spec.keyRing().has(key) { return .unknown }
        try onDisk { () throws(DiskError) in
            try disk.removeAll(scratch)
            try disk.createDirectory(scratch)
        }
        // If this fails, the next check removes the directory.
        defer { try? disk.removeAll(scratch) }
        let path = scratch + "/saved.db"
        do throws(OperatorError) {
            var newest = PointInTime(backup: "latest")
            newest.wanted.timeline = backup.timelineName
            try await PastSnapshot(at: newest, of: record.cluster, spec, uid: nil, nil)
                .write(to: path, with: tools) { _ in }
        } catch {
            // Data that is lost must not keep a new backup from being taken.
            if error.code == .damaged || error.code == .notFound { return .unknown }
            throw error
        }
        let file = try await tools.creations(in: path)
        defer { file.close() }
        return try await compare(FileLines(file), on: client)
    }

    /// Both sides are in the order of their keys.
    private func compare(
        _ lines: FileLines,
        on client: any JobClient
    ) async throws(OperatorError) -> HistoryVerdict {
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
        if count == 0 { return .unknown }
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
