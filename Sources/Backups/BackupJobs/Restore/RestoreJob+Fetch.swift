import Adapters
import Backup
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles

// Writes a snapshot file from a URL, a file or a data directory.
extension RestoreJob {
    private func open(_ path: String, _ mode: OpenMode) throws(OperatorError) -> any DiskFile {
        try onDisk { () throws(DiskError) in try cluster.disk.open(path, mode) }
    }

    /// Returns whether the snapshot has its checksum.
    func fetch(_ source: SnapshotSource, _ record: ClusterRecord?, to path: String)
        async throws(OperatorError) -> Bool
    {
        switch source {
        case .data(let data): return try await salvage(data, record, to: path)
        case .web(let file): return try download(file, to: path)
        case .file(let file):
            place.tell("copying \(file)")
            return try extract(file, named: file, to: path)
        }
    }

    /// Downloads and decompresses a snapshot. Returns whether it has its checksum.
    private func download(_ file: WebFile, to path: String) throws(OperatorError) -> Bool {
        let received = work + "/download"
        try onDisk { () throws(DiskError) in try cluster.disk.createDirectory(work) }
        let target = try open(received, .create)
        defer { target.close() }
        do throws(StoreError) {
            var checked: Int64 = 0
            try file.fetch(to: target) { size throws(StoreError) in
                // The total size is unknown.
                if size - checked >= 64 << 20 {
                    checked = size
                    do throws(DiskError) {
                        try checkRoom(toCome: size)
                    } catch {
                        throw StoreError(error)
                    }
                }
                tell("downloading", size)
            }
        } catch {
            // A download writes only to the local disk, so that is what is full.
            var failure = OperatorError(store: error)
            if error.kind == .full { failure.lacksSpace = true }
            throw failure
        }
        guard try SnapshotInput(target, named: file.place).isCompressed else {
            try onDisk { () throws(DiskError) in try cluster.disk.rename(received, to: path) }
            return try SnapshotTrailer.isThere(in: target, named: file.place)
        }
        let hasHash = try extract(received, named: file.place, to: path)
        try onDisk { () throws(DiskError) in try cluster.disk.remove(received) }
        return hasHash
    }

    private func tell(_ what: String, _ done: Int64) {
        if let text = pace.text(what, done, of: nil) { place.tell(text) }
    }

    /// Copies a snapshot file, decompressing it if needed. Returns whether it has its checksum.
    private func extract(
        _ source: String,
        named name: String,
        to path: String
    ) throws(OperatorError) -> Bool {
        let file = try open(source, .read)
        defer { file.close() }
        let input = try SnapshotInput(file, named: name)
        let size = try onDisk { () throws(DiskError) in try file.size() }
        let target = try open(path, .create)
        defer { target.close() }
        try input.extract(to: target) { written throws(DiskError) in
            // The snapshot and the member that is built from it each take at least this much.
            let least = max(size, written)
            try checkRoom(toCome: 2 * least - written)
            if input.isCompressed { tell("decompressing", written) }
        }
        try onDisk { () throws(DiskError) in try target.sync() }
        return try SnapshotTrailer.isThere(in: target, named: name)
    }

    /// Creates a snapshot of everything in a member's data directory, without modifying the
    /// directory. Returns whether the snapshot has its checksum.
    private func salvage(
        _ data: String,
        _ record: ClusterRecord?,
        to path: String
    ) async throws(OperatorError) -> Bool {
        place.tell("copying \(data)")
        let claim = try DataClaim(data: data, on: cluster.disk, toRead: true)
        defer { claim.release() }
        defer { try? cluster.disk.removeAll(work + "/data") }
        do throws(DiskError) {
            try checkRoom(toCome: 3 * (try cluster.disk.size(of: data)))
            try await cluster.disk.copy(data, to: work + "/data")
        } catch {
            throw OperatorError(state: error)
        }
        place.tell("creating a snapshot from \(data)")
        let copy = SurvivorCopy(
            folder: work,
            data: work + "/data",
            name: cluster.name.name,
            etcd: try etcd(for: data, record)
        )
        let salvaged = try await tools.salvage(copy)
        try onDisk { () throws(DiskError) in
            try cluster.disk.rename(salvaged.snapshot, to: path)
            try cluster.disk.removeAll(work)
            try cluster.disk.syncDirectory(place.path)
        }
        return salvaged.hasHash
    }

    /// The etcd binary that can read the data directory; nil to read it with `etcd-member`.
    private func etcd(for data: String, _ record: ClusterRecord?) throws(OperatorError) -> String? {
        let database = data + "/member/snap/db"
        let isEtcd = try onDisk { () throws(DiskError) in try cluster.disk.status(database) != nil }
        guard isEtcd else { return nil }
        let launches = record?.members.compactMap { $0.lastGood ?? $0.launch } ?? []
        if let record, let launch = launches.first(where: { !$0.isEmbedded }) {
            return try programs.path(of: launch, in: record)
        }
        if case .etcd(_, let binary, _)? = try cluster.resource()?.spec.engine {
            return findProgram(binary) ?? binary
        }
        return nil
    }

    private func checkRoom(toCome size: Int64) throws(DiskError) {
        let need = size + (try roomToSaveCurrentData())
        try cluster.disk.checkRoom(for: need, to: "restore in", cluster.path)
    }

    /// To run out of it after all members have been stopped would be too late.
    func roomToSaveCurrentData() throws(DiskError) -> Int64 {
        var largest: Int64 = 0
        // A recovery that is waiting for this job may have saved the current data already.
        if (try? cluster.record())?.activity.recovery?.salvaged == nil {
            for data in try memberData() where try cluster.disk.status(data) != nil {
                largest = max(largest, try cluster.disk.size(of: data))
            }
        }
        return 3 * largest
    }

    private func memberData() throws(DiskError) -> [String] {
        let folder = cluster.path + "/members"
        guard try cluster.disk.status(folder) != nil else { return [] }
        return try cluster.disk.list(folder).filter { !$0.hasPrefix(".") }
            .map { "\(folder)/\($0)/data" }
    }
}
