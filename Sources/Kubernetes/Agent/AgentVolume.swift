import Adapters
import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import Cryptography
import DiskIO
import Encoding
import ProcessesAndFiles

/// A member's volume, laid out as a state directory with one cluster and one member.
struct AgentVolume: Sendable {
    /// Where `writeSnapshot` writes, relative to the cluster's directory.
    static let receivedSnapshot = LastWrites.receivedPath

    let directory: ClusterDirectory
    let member: String

    var files: MemberDirectory { directory.member(member) }
    var disk: any Disk { directory.disk }

    // MARK: - Sentinel

    /// The uid in the sentinel; nil if the volume has none.
    func owner() throws(OperatorError) -> String? {
        do throws(DiskError) {
            let bytes = try disk.read(directory.path + "/members/.sentinel", maxSize: 256)
            return String(String(decoding: bytes, as: UTF8.self).prefix { !$0.isNewline })
        } catch {
            if error.kind == .notFound { return nil }
            throw OperatorError(state: error)
        }
    }

    /// The state of a volume without a sentinel; nil if it has one.
    ///
    /// Such a volume may only have failed to mount, so it never proves a loss (safety rule 5).
    func blankState(in record: some VolumeRecord) -> DirectoryState? {
        let hasData: Bool
        do throws(OperatorError) {
            guard try owner() == nil else { return nil }
            hasData = try files.hasData()
        } catch {
            return .unknown(error.description)
        }
        let hasRun = record.volumeOwner(member)?.hasRun ?? false
        guard hasRun || hasData else { return .gone }
        let message =
            hasData
            ? "its volume has data but lacks \(directory.path)/members/.sentinel"
            : "its volume is blank: it was wiped, or is not mounted"
        return .unreachable(UnavailableReason(message, isTransient: false))
    }

    func state(in record: some VolumeRecord) -> DirectoryState {
        blankState(in: record) ?? files.state(in: record)
    }

    /// Writes the sentinel, unless the volume has one. Throws if the member's data should be here.
    func initialize(for record: some VolumeRecord) throws(OperatorError) {
        guard try owner() == nil else { return }
        guard blankState(in: record) == .gone else {
            throw OperatorError(
                .refused,
                "cannot initialize the volume of \(member), which has run before",
                remedy: "check that the right volume is mounted"
            )
        }
        try directory.writeSentinel(record.uid)
    }

    // MARK: - Snapshots

    var receivedPath: String { "\(directory.path)/\(Self.receivedSnapshot)" }

    /// The path of a recovery's snapshot or a standby's staged data. Throws for any other name.
    func salvagedPath(_ name: String) throws(OperatorError) -> String {
        if name == MemberCommand.stagedFile { return "\(files.path)/\(name)".parent }
        if name == LastWrites.exportPath { return "\(directory.path)/\(name)" }
        let parts = name.split(separator: "/")
        // etcd's snapshot is the database in the copy of its data.
        let snapshots = ["salvaged.db", "data/member/snap/db"]
        guard parts.count >= 3, parts[0] == "recovery", parts[1] != "..",
            snapshots.contains(parts.dropFirst(2).joined(separator: "/"))
        else { throw OperatorError(.refused, "cannot read \(name): not a recovery's snapshot") }
        return "\(directory.path)/\(name)"
    }

    func readChunk(of path: String, at offset: Int64) throws(OperatorError) -> AgentCommandResult {
        guard offset >= 0 else {
            throw OperatorError(.refused, "cannot read at offset \(offset)", at: path)
        }
        let bytes = try onDisk { () throws(DiskError) in try disk.readChunk(of: path, at: offset) }
        var result = AgentCommandResult()
        result.chunk = SnapshotChunk(bytes)
        if bytes.count < SnapshotChunk.maxSize { result.sha256 = try sha256(of: path) }
        return result
    }

    /// Does not fsync: `buildSeed` checks the hash.
    func writeSnapshot(_ chunk: SnapshotChunk, at offset: Int64) throws(OperatorError) {
        let path = receivedPath
        try onDisk { () throws(DiskError) in
            if offset == 0 {
                try disk.createDirectory(path.parent)
                try disk.removeAll(path)
            }
            let file = try disk.open(path, offset == 0 ? .create : .write)
            defer { file.close() }
            let size = try file.size()
            guard size == offset else {
                let reason = "the chunk is for offset \(offset), but the file has \(size) bytes"
                throw DiskError(.other, "append to", path, reason: reason)
            }
            try file.write(chunk.bytes, at: offset)
        }
    }

    func sha256(of path: String) throws(OperatorError) -> String {
        try onDisk { () throws(DiskError) -> String in
            let file = try DirectoryArchive.open(path, on: disk)
            defer { file.close() }
            var hasher = SHA256()
            var offset: Int64 = 0
            while true {
                let piece = try file.read(at: offset, count: 1 << 20)
                if piece.isEmpty { return hexadecimal(hasher.finalize()) }
                hasher.update(data: piece)
                offset += Int64(piece.count)
            }
        }
    }
}
