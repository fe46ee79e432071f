import DiskIO
import Encoding
import EtcdProto
import Keyspace
import Raft
import Storage

/// The state that a stopped etcd would restart with, read without changing its files.
///
/// etcd 3.4 and 3.5 take their membership from the v2 store in the newest `.snap` file and from the
/// WAL after it. The database's own member records can be missing, stale or ahead of its consistent
/// index, so they are not used. etcd 3.7 still writes that file but starts without it, from the
/// database's records; they are used if the file is missing.
struct EtcdData {
    let log: WAL.Contents
    /// The path of the bbolt file that matches the WAL.
    let database: String
    /// The bytes of that file that are in use.
    let databaseSize: Int64
    /// The database's consistent index, and the term of that entry.
    let applied: LogIndex
    let term: Term
    /// As of `applied`.
    let membership: Membership

    /// - Parameter needsMembership: False accepts the database's records in place of a damaged
    ///   `.snap` file, which holds no keys.
    init(
        snap: String,
        wal: String,
        maxLearners: Int,
        needsMembership: Bool,
        on disk: any Disk
    ) throws(ConversionError) {
        let contents: WAL.Contents
        do throws(WALError) {
            contents = try WAL.read(on: disk, directory: wal)
        } catch {
            if case .absent = error { throw .noLog(directory: wal) }
            throw .start(.log(error))
        }
        let marker = contents.marker
        var found = try Database(snap + "/db", on: disk)
        if found.applied < marker.index {
            // etcd died after logging a snapshot from the leader, before renaming its database.
            let received = "\(snap)/\(paddedHexadecimal(marker.index.rawValue)).snap.db"
            guard try disk.has(received) else {
                throw .start(.logTooNew(marker: marker.index, applied: found.applied))
            }
            found = try Database(received, on: disk)
        }
        let index = found.applied
        guard index <= contents.lastIndex else {
            throw .start(.logTooShort(last: contents.lastIndex, applied: index))
        }
        let loggedTerm = contents.entries.first { $0.index == index }?.term ?? marker.term
        // etcd can apply an entry before logging it, while the WAL has an older one at that index.
        if index > contents.hardState.commit, found.term > loggedTerm {
            throw .start(.logTooShort(last: contents.hardState.commit, applied: index))
        }
        var members: Membership
        var replayed = index
        do throws(ConversionError) {
            members = try Self.membership(at: marker, in: snap, on: disk)
        } catch {
            guard case .badSnapFile(let path, _) = error else { throw error }
            let isMissing = try !disk.has(path)
            guard !needsMembership || isMissing && found.startsWithoutSnapFile else { throw error }
            (members, replayed) = (try found.membership(), .zero)
        }
        for entry in contents.entries {
            if entry.kind == .normal {
                let command = EntryCommand(decoding: entry.data)
                if case .unknown = command { throw .v2Data(path: wal) }
                if entry.index <= replayed { members.replay(command) }
            } else if entry.index <= replayed {
                members.applyMembershipChange(entry, maxLearners: maxLearners)
            }
        }
        log = contents
        database = found.path
        databaseSize = found.size
        applied = index
        term = loggedTerm
        membership = members
    }

    /// Nil for the marker at the start of a new log.
    private static func snapFile(_ marker: WAL.Marker, in snap: String) -> String? {
        guard marker.index > .zero else { return nil }
        let term = paddedHexadecimal(marker.term.rawValue)
        return "\(snap)/\(term)-\(paddedHexadecimal(marker.index.rawValue)).snap"
    }

    private static func membership(
        at marker: WAL.Marker,
        in snap: String,
        on disk: any Disk
    ) throws(ConversionError) -> Membership {
        guard let path = snapFile(marker, in: snap) else { return Membership() }
        guard try disk.has(path) else { throw .badSnapFile(path: path, reason: "it is missing") }
        let bytes = try converting { () throws(DiskError) in try disk.read(path, maxSize: 1 << 30) }
        guard let snapshot = snapshot(in: bytes) else {
            throw .badSnapFile(path: path, reason: "its checksum or encoding is wrong")
        }
        let members: Membership
        let hasV2Data: Bool
        do throws(JSONError) {
            members = try Membership(v2Store: snapshot.data)
            hasV2Data = try Membership.hasUserData(v2Store: snapshot.data)
        } catch {
            throw .badSnapFile(path: path, reason: error.description)
        }
        if hasV2Data { throw .v2Data(path: path) }
        guard Set(members.confState.voters) == Set(snapshot.confState.voters) else {
            throw .badSnapFile(path: path, reason: "its member list differs from Raft's voters")
        }
        return members
    }

    /// Decodes `snappb.Snapshot`: 1 the checksum of the data, 2 the data, a `raftpb.Snapshot`.
    private static func snapshot(in bytes: [UInt8]) -> Snapshot? {
        var expected: UInt64 = 0
        var data: [UInt8] = []
        var scanner = FieldScanner(bytes.span, 0..<bytes.count)
        while !scanner.isAtEnd {
            guard let field = scanner.next(bytes.span) else { return nil }
            switch (field.number, field.value) {
            case (1, .varint(let value)): expected = value
            case (2, .bytes(let range)): data = Array(bytes[range])
            default: break
            }
        }
        var checksum = CRC32C()
        checksum.update(data)
        guard !data.isEmpty, UInt64(checksum.value) == expected else { return nil }
        return try? Snapshot(decoding: data)
    }
}

/// The metadata of a bbolt file, read from its small buckets.
private struct Database {
    let path: String
    let size: Int64
    let applied: LogIndex
    /// Zero before etcd 3.5.
    let term: Term
    /// The rows of the buckets that hold the membership.
    private var rows: [Bucket: [(key: [UInt8], value: [UInt8])]] = [:]

    /// Whether etcd 3.7 or later wrote it.
    var startsWithoutSnapFile: Bool {
        guard let record = rows[.meta]?.first(where: { $0.key == MetaKey.storageVersion }),
            let version = ServerVersion(String(decoding: record.value, as: UTF8.self))
        else { return false }
        return version >= ServerVersion(major: 3, minor: 7)
    }

    func membership() throws(ConversionError) -> Membership {
        do throws(StartError) {
            return try Membership(rows: { rows[$0] ?? [] })
        } catch {
            throw .start(error)
        }
    }

    init(_ path: String, on disk: any Disk) throws(ConversionError) {
        let file = try converting { () throws(DiskError) in try disk.open(path, .read) }
        defer { file.close() }
        var meta = SnapshotMeta()
        var rows = self.rows
        let used: Int64
        do throws(BoltError) {
            let reader = try BoltReader(file)
            used = reader.size
            try reader.forEachRow(of: Bucket.meta.rawValue) { key, value in
                meta.add([UInt8](copying: key), [UInt8](copying: value))
            }
            rows[.meta] = meta.rows
            for bucket in [Bucket.members, .membersRemoved, .cluster] {
                try reader.forEachRow(of: bucket.rawValue) { key, value in
                    rows[bucket, default: []].append(
                        ([UInt8](copying: key), [UInt8](copying: value))
                    )
                    return true
                }
            }
        } catch {
            throw .snapshot(.file(error))
        }
        let summary: SnapshotSummary
        do throws(SnapshotError) {
            summary = try meta.summary(size: used)
        } catch {
            throw .snapshot(error)
        }
        self.path = path
        self.rows = rows
        size = used
        applied = summary.consistentIndex
        term = summary.term
    }
}

extension Membership {
    /// Applies a command that sets member attributes or the cluster version.
    fileprivate mutating func replay(_ command: EntryCommand) {
        switch command {
        case .setAttributes(let attributes, let member):
            _ = setAttributes(attributes, of: member)
        case .setClusterVersion(let version):
            setClusterVersion(version)
        case .request(let entry):
            guard let request = entry.other else { break }
            if request.hasClusterMemberAttrSet {
                let change = request.clusterMemberAttrSet
                _ = setAttributes(change.attributes, of: MemberID(rawValue: change.memberID))
            } else if let version = ServerVersion(request.clusterVersionSet.ver) {
                setClusterVersion(version)
            }
        default: break
        }
    }
}
