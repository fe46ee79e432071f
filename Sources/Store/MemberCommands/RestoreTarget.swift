import DiskIO
import Member
import Server
import Storage

/// A data directory that `snapshot restore` creates.
struct RestoreTarget: Sendable {
    let member: MemberInfo
    let path: String

    /// Where the data is built, until it is complete and durable.
    var work: String { path + ".restoring" }

    /// The targets of the `NAME=DIR` operands.
    static func others(
        of call: Command.Call,
        in cluster: InitialCluster,
        besides first: RestoreTarget
    ) throws(Fatal) -> [RestoreTarget] {
        var targets = [first]
        for operand in call.flags.operands.dropFirst() {
            let parts = operand.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2, let member = cluster.member(named: parts[0]) else {
                throw Fatal(
                    .configuration,
                    "snapshot restore expects FILE [NAME=DIR...], got \(JSONText.string(operand))",
                    remedy: "use a NAME from --initial-cluster, and that member's data directory"
                )
            }
            let target = RestoreTarget(member: member, path: call.path(parts[1]))
            guard !targets.contains(where: target.collides) else {
                throw Fatal(
                    .configuration,
                    "\(JSONText.string(operand)) repeats a member, or overlaps another directory",
                    remedy: "give each member one data directory of its own"
                )
            }
            targets.append(target)
        }
        if targets.count > 1, call.flags.nonEmpty("wal-dir") != nil {
            throw Fatal(
                .configuration,
                "--wal-dir is for one member",
                remedy: "restore each member with a command of its own"
            )
        }
        return Array(targets.dropFirst())
    }

    private func collides(with other: RestoreTarget) -> Bool {
        let (own, others) = (WALDirectory.normalized(path), WALDirectory.normalized(other.path))
        return member.id == other.member.id
            || [(own, others), (others, own)].contains { inner, outer in
                (inner + "/").hasPrefix(outer + "/")
                    || (inner + "/").hasPrefix(outer + ".restoring/")
            }
    }

    /// Fails unless the directory is missing or empty. Existing data is never touched.
    func refuseIfUsed(on disk: any Disk) throws(Fatal) {
        do throws(DiskError) {
            guard let status = try disk.status(path) else { return }
            if status.isDirectory, try disk.list(path).isEmpty { return try disk.remove(path) }
        } catch {
            throw .disk(error)
        }
        throw Fatal(
            .dataDirectory,
            "data-dir \"\(path)\" not empty or could not be read",
            remedy: "restore into a new directory"
        )
    }

    /// Also removes the leftovers of an interrupted restore.
    func begin(on disk: any Disk) throws(DiskError) {
        try disk.removeAll(work)
        try disk.createDirectory(work + "/member")
    }

    /// Gives each of `targets` a durable copy of the database that was built for this member. The
    /// first members of a cluster differ only in their WALs. Each must have the `folder` already.
    func copyDatabase(
        in folder: String,
        to targets: [RestoreTarget],
        on disk: any Disk
    ) throws(DiskError) {
        guard let target = targets.first else { return }
        let copy: @Sendable () -> Result<Void, DiskError> = {
            Result { () throws(DiskError) in try target.copy(folder, from: self, on: disk) }
        }
        _ = try inParallel(copy) { () throws(DiskError) in
            try copyDatabase(in: folder, to: Array(targets.dropFirst()), on: disk)
        }
    }

    private func copy(
        _ folder: String,
        from source: RestoreTarget,
        on disk: any Disk
    ) throws(DiskError) {
        for name in try disk.list(source.work + folder) where !name.hasSuffix("-lock") {
            let file = try disk.open("\(work)\(folder)/\(name)", .create)
            let original = try disk.open("\(source.work)\(folder)/\(name)", .read)
            try file.syncing(orThrow: \.self) { () throws(DiskError) in
                try file.fill(from: original)
            }
            try file.sync()
        }
    }

    /// Moves the finished directory into place.
    ///
    /// - Parameter folder: The one that has the database.
    func finish(_ folder: String, on disk: any Disk) throws(DiskError) {
        for directory in [work + folder, work + "/member", work] {
            try disk.syncDirectory(directory)
        }
        try disk.rename(work, to: path)
        try disk.syncDirectory(Restore.parent(of: path))
    }
}
