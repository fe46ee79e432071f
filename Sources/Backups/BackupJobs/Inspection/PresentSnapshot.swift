import Adapters
import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles

/// A cluster's current keyspace, read from the least loaded member.
package struct PresentSnapshot {
    private let cluster: ClusterDirectory
    private let record: ClusterRecord

    package init(of cluster: ClusterDirectory) throws(OperatorError) {
        self.cluster = cluster
        record = try cluster.bootstrappedRecord()
    }

    /// Writes a snapshot file that etcd's tools can read.
    ///
    /// - Parameter path: Must not exist, and is removed on failure.
    package func write(to path: String, tell: (String) -> Void) async throws(OperatorError) {
        let (source, members) = try await chooseSource()
        try await write(from: source, members, to: path, tell: tell)
    }

    /// Fetches at least the keys in `spans`, all at one revision.
    ///
    /// - Returns: Also the member's client URL, and the revision unless the files are a snapshot.
    func fetch(_ spans: [KeySpan], to path: String, tell: (String) -> Void)
        async throws(OperatorError) -> (files: ComparedFiles, url: String, revision: Int64?)
    {
        let (source, members) = try await chooseSource()
        tell("reading the keys from \(source.member)")
        let client = members.connect(to: source.url)
        var revision: Int64?
        do throws(OperatorError) {
            revision = try await RangePages(folder: path, disk: host.disk).save(spans, from: client)
            await client.close()
        } catch {
            await client.close()
            guard error.code == .member else { throw error }
            // A snapshot outlasts a compaction, and is also served under a CORRUPT alarm.
            tell("\(error.what); taking a snapshot instead")
        }
        if revision == nil {
            try onDisk { () throws(DiskError) in try host.disk.removeAll(path) }
            try await write(from: source, members, to: path, tell: tell)
        }
        return (ComparedFiles(path), source.url, revision)
    }

    private func chooseSource() async throws(OperatorError) -> (BackupSource, any JobMembers) {
        let members = host.members(cluster)
        let source = try await BackupSource.choose(of: record, members)
        await members.close()
        return (source, members)
    }

    private func write(
        from source: BackupSource,
        _ members: any JobMembers,
        to path: String,
        tell: (String) -> Void
    ) async throws(OperatorError) {
        let disk = host.disk
        let folder = Path.parent(of: path)
        let copy = try onDisk { () throws(DiskError) in
            try disk.checkRoom(for: source.dbSize, to: "save a snapshot in", folder)
            return try disk.open(path, .create)
        }
        defer { copy.close() }
        do throws(OperatorError) {
            let pace = ProgressLimiter()
            try await source.copy(to: copy, members) { done, total in
                if let text = pace.text("copying from \(source.member)", done, of: total) {
                    tell(text)
                }
            }
        } catch {
            // A partial file could be mistaken for a complete one.
            try? disk.remove(path)
            throw error
        }
    }
}
