package import DiskIO
import EtcdProto
import Member
import Storage

/// The rules for `--wal-dir`. A WAL on another disk can be missing, left over or another member's,
/// and opening a WAL changes it. So it is matched with the data directory before it is opened.
package struct WALDirectory {
    private let data: String
    private let disk: any Disk

    private var member: String { data + "/member" }
    private var usual: String { member + "/wal" }

    init(data: String, on disk: any Disk) {
        self.data = data
        self.disk = disk
    }

    /// The absolute path in `--wal-dir`; nil if it is absent or names the default location.
    package static func path(
        _ flags: FlagParser,
        data: String,
        in workingDirectory: String
    ) throws(Fatal) -> String? {
        guard let text = flags.nonEmpty("wal-dir") else { return nil }
        let path = normalized(text.hasPrefix("/") ? text : "\(workingDirectory)/\(text)")
        let member = normalized(data + "/member")
        if path == member + "/wal" { return nil }
        guard !(member + "/").hasPrefix(path + "/"), !path.hasPrefix(member + "/") else {
            throw Fatal(
                .configuration,
                "--wal-dir \(path) overlaps \(member)",
                remedy: "use a directory that holds only the WAL"
            )
        }
        return path
    }

    /// An absolute path without `.` components or extra slashes.
    package static func normalized(_ path: String) -> String {
        "/" + path.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
    }

    /// Creates a dedicated directory if necessary, and keeps other members out of it.
    package static func lock(_ path: String, on disk: any Disk) throws(DiskError) -> any DiskLock {
        try disk.createDirectory(path)
        return try disk.lock(path + "/lock")
    }

    /// Checks that the member's WAL is where the flag says, or has yet to be created, and records
    /// its location. Returns the lock of a dedicated directory.
    ///
    /// - Parameter wanted: Nil for the default location.
    func claim(_ wanted: String?) throws(Fatal) -> (any DiskLock)? {
        let recorded = try onDisk { () throws(DiskError) in
            try WALDirectoryRecord.read(in: member, on: disk)
        }
        guard let wanted else {
            guard let recorded else { return nil }
            guard try hasLog(usual) else { throw misplaced(in: recorded, not: usual) }
            try record(nil)
            return nil
        }
        if try hasLog(usual) {
            let isAlias = try onDisk { () throws(DiskError) in try disk.isSame(usual, wanted) }
            guard isAlias else { throw misplaced(in: usual, not: wanted) }
            return nil
        }
        let stamp = try readStamp()
        if try hasLog(wanted) {
            try refuseForeignLog(in: wanted, stamp: stamp, recorded: recorded)
        } else {
            if let recorded, try hasLog(recorded) { throw misplaced(in: recorded, not: wanted) }
            // The start fails on the lost WAL. Its disk may be unmounted, so nothing is created.
            if stamp != nil { return nil }
        }
        let lock = try onDisk { () throws(DiskError) in try Self.lock(wanted, on: disk) }
        if recorded != wanted { try record(wanted) }
        return lock
    }

    /// Once a member has run, the WAL must match its IDs. Before that, only the recorded directory
    /// is accepted.
    private func refuseForeignLog(in path: String, stamp: String?, recorded: String?) throws(Fatal)
    {
        guard let own = stamp.flatMap({ Identity(json: $0) }) else {
            if recorded == path { return }
            throw Fatal(
                .foreignData,
                "--wal-dir \(path) contains a WAL, but data directory \(data) has never used it",
                remedy: "check both flags; a new member needs both directories to be empty"
            )
        }
        let owner = try onDisk { () throws(DiskError) -> (member: UInt64, cluster: UInt64)? in
            let segments = try disk.list(path).filter { $0.hasSuffix(".wal") }
            guard let last = segments.last else { return nil }
            return try Survivor.owner(ofSegment: Path.join(path, last), on: disk)
        }
        // Opening the WAL reports an unreadable header as corruption.
        guard let owner else { return }
        let found = Identity(
            name: "",
            memberID: MemberID(rawValue: owner.member),
            clusterID: ClusterID(rawValue: owner.cluster)
        )
        guard own.isOther(than: found) else { return }
        throw Fatal(
            .foreignData,
            """
            the WAL in \(path) belongs to member \(found.memberID) of cluster \(found.clusterID), \
            but \(data) belongs to member \(own.memberID) of cluster \(own.clusterID)
            """,
            remedy: "set --wal-dir to this member's WAL"
        )
    }

    private func misplaced(in actual: String, not wanted: String) -> Fatal {
        Fatal(
            .configuration,
            "the WAL of data directory \(data) is in \(actual), not in \(wanted)",
            remedy: "set --wal-dir=\(actual), or move the WAL while the member is stopped"
        )
    }

    private func readStamp() throws(Fatal) -> String? {
        try onDisk { () throws(DiskError) -> String? in
            let file = data + "/identity.json"
            guard try disk.status(file) != nil else { return nil }
            return String(decoding: try disk.read(file, maxSize: 64 << 10), as: UTF8.self)
        }
    }

    private func hasLog(_ path: String) throws(Fatal) -> Bool {
        try onDisk { () throws(DiskError) in try WAL.exists(on: disk, directory: path) }
    }

    private func record(_ path: String?) throws(Fatal) {
        try onDisk { () throws(DiskError) in
            try WALDirectoryRecord.write(path, in: member, on: disk)
        }
    }
}
