package import DiskIO
import Member
package import Storage

/// The files of one member, held by one process at a time.
///
///     <data-dir>/member/lock        flock, held by the running member
///     <data-dir>/member/wal/        the write-ahead log, etcd's format (or see `WALDirectory`)
///     <data-dir>/member/store/      the keyspace, LMDB (`Member.StoreDirectories`)
///     <data-dir>/member/snapshot/   snapshots in transit; emptied at startup
///     <data-dir>/member/snap        a file that keeps etcd from starting (`Member.EtcdGuard`)
///     <data-dir>/member/logins      digests of simple tokens, between a stop and the next start
///     <data-dir>/member/verified    between a restore and the first start (`VerifiedMarker`)
///     <data-dir>/member.etcd/       etcd's files from before a conversion (`Member.Conversion`)
///     <data-dir>/identity.json      name and IDs, for people and the operator (see `Identity`)
///     <data-dir>/retired            marker file: no member may start from this directory
package struct DataDirectory: Sendable {
    package let path: String
    private let disk: any Disk
    /// Released with the last reference, which is when the process ends.
    private let lock: any DiskLock
    private var logLock: (any DiskLock)?

    package let log: String
    /// The directory that holds everything except the marker files.
    package var member: String { path + "/member" }
    package var snapshots: String { path + "/member/snapshot" }
    var logins: String { path + "/member/logins" }

    /// Whether the directory has been used or retired.
    package static func exists(_ path: String, on disk: any Disk) throws(Fatal) -> Bool {
        try onDisk { () throws(DiskError) in
            if try disk.status(path + "/member") != nil { return true }
            return try RetiredMarker.read(fromDataDirectory: path, on: disk) != nil
        }
    }

    /// Creates missing directories and takes the lock. A retired directory, or one in upstream
    /// etcd's format, is rejected before anything in it is opened.
    package init(
        claiming path: String,
        walDirectory: String? = nil,
        on disk: any Disk
    ) throws(Fatal) {
        try Self.refuseRetired(path, disk)
        try Self.refuseUpstream(path, disk)
        try self.init(locking: path, log: walDirectory, on: disk)
        logLock = try WALDirectory(data: path, on: disk).claim(walDirectory)
    }

    /// Locks a copy of a member's data directory to extract its keys, and marks it retired. No
    /// member may start from it afterwards, because its modified data would contradict the other
    /// members'.
    ///
    /// - Parameter converts: False leaves upstream etcd's files as they are.
    package init(
        salvaging path: String,
        stamp: RetiredMarker,
        converts: Bool = true,
        on disk: any Disk
    ) throws(Fatal) {
        if converts { try Self.convertCopy(path, on: disk) }
        try onDisk { () throws(DiskError) in
            guard try WAL.exists(on: disk, directory: path + "/member/wal") else {
                // A copy still names the original's --wal-dir, which must not be changed.
                let elsewhere = try WALDirectoryRecord.read(in: path + "/member", on: disk)
                let hint = elsewhere.map { "; copy it there from \($0)" } ?? ""
                throw DiskError(
                    .notFound,
                    "read",
                    path + "/member/wal",
                    reason: "no WAL found\(hint)"
                )
            }
        }
        try self.init(locking: path, log: nil, on: disk)
        try onDisk { () throws(DiskError) in try stamp.write(toDataDirectory: path, on: disk) }
    }

    private init(locking path: String, log: String?, on disk: any Disk) throws(Fatal) {
        self.path = path
        self.log = log ?? path + "/member/wal"
        self.disk = disk
        do throws(DiskError) {
            try disk.createDirectory(path + "/member")
            lock = try disk.lock(path + "/member/lock")
            try disk.removeAll(path + "/member/snapshot")
            try disk.createDirectory(path + "/member/snapshot")
        } catch {
            throw .disk(error)
        }
    }

    static func refuseRetired(_ path: String, _ disk: any Disk) throws(Fatal) {
        let found = try onDisk { () throws(DiskError) in
            try RetiredMarker.read(fromDataDirectory: path, on: disk)
        }
        guard let stamp = found else { return }
        let when = stamp.when.isEmpty ? "" : " at \(stamp.when)"
        let place = stamp.incarnation.isEmpty ? "elsewhere" : "in \(stamp.incarnation)"
        throw Fatal(
            .retired,
            """
            data directory \(path) was retired\(when) and is kept only as a safety copy: \
            \(stamp.why) (\(path)/\(RetiredMarker.name))
            """,
            remedy:
                """
                its data is now \(place); never start a member from this directory. To inspect it, \
                use `etcd-member check`, or `etcd-member snapshot salvage` on a copy
                """
        )
    }

    private static func refuseUpstream(_ path: String, _ disk: any Disk) throws(Fatal) {
        let isUpstream = try onDisk { () throws(DiskError) in
            try disk.status(path + "/member/snap/db") != nil
        }
        guard isUpstream else { return }
        throw Fatal(
            .foreignData,
            """
            \(path)/member/snap/db is a bbolt database of upstream etcd, which has not been \
            converted
            """,
            remedy: "use etcd's tools and `wal raise-commit`, or start etcd-member to convert it"
        )
    }

    /// Whether a WAL exists, in which case the `--initial-cluster*` flags are ignored.
    package func hasLog() throws(Fatal) -> Bool {
        try onDisk { () throws(DiskError) in try WAL.exists(on: disk, directory: log) }
    }

    /// Whether an earlier start wrote `identity.json`, which means that the WAL was fully
    /// bootstrapped.
    package func isStamped() throws(Fatal) -> Bool {
        try onDisk { () throws(DiskError) in try disk.status(path + "/identity.json") != nil }
    }

    /// Whether only releases without authentication have run on it. False if it was restored and
    /// never started.
    package func predatesAuth() throws(Fatal) -> Bool {
        guard try isStamped() else { return false }
        let bytes = try onDisk { () throws(DiskError) in
            try disk.read(path + "/identity.json", maxSize: 64 << 10)
        }
        return Identity.predatesAuth(json: String(decoding: bytes, as: UTF8.self))
    }

    /// Checks `identity.json` against the identity in the WAL, then rewrites it. The WAL is
    /// authoritative; different IDs mean that files from different members were mixed.
    package func stamp(_ identity: Identity) throws(Fatal) {
        let file = path + "/identity.json"
        do throws(DiskError) {
            try EtcdGuard.write(in: member, on: disk)
            if try disk.status(file) != nil {
                let bytes = try disk.read(file, maxSize: 64 << 10)
                let json = String(decoding: bytes, as: UTF8.self)
                let before = Identity(json: json)
                if let before, before.isOther(than: identity) {
                    throw DiskError(
                        .other,
                        "use",
                        path,
                        reason:
                            """
                            \(file) belongs to member \(before.memberID) of cluster \
                            \(before.clusterID), but the WAL belongs to member \
                            \(identity.memberID) of cluster \(identity.clusterID)
                            """
                    )
                }
                if before == identity, !Identity.predatesAuth(json: json) { return }
            }
            try disk.replace(file, with: Array((identity.json + "\n").utf8))
        } catch {
            if error.operation == "use" {
                throw Fatal(
                    .foreignData,
                    "\(error)",
                    remedy:
                        "make sure that all files in the data directory come from the same member"
                )
            }
            throw .disk(error)
        }
    }

    /// Refuses to bootstrap in a directory whose member has run before but has lost its WAL.
    package func refuseMissingWAL() throws(Fatal) {
        guard try isStamped() else { return }
        throw Fatal(
            .corruption,
            """
            data directory \(path) was used by a member (it has an identity.json), but its WAL \
            \(log) is missing
            """,
            remedy: "put the WAL back, or replace this member"
        )
    }

    /// Releases the locks. For tests, where the process keeps running.
    package func release() {
        logLock?.release()
        lock.release()
    }
}
