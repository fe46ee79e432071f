import Adapters
package import ClusterAPI
package import ClusterModel
package import Controller
package import DiskIO

/// The persistent state of one cluster:
///
///     cluster.json         ClusterRecord: the operator's persisted decisions
///     declared.json        the spec from a spec file, until there is a record
///     status.json          ClusterStatus: the last observed state; safe to lose
///     journal.jsonl        one line for each change that was made
///     events.jsonl         the events that `etcd-operator events` shows
///     underway.json        changes in progress, which the next operator journals after a crash
///     pki/                 CertificateDirectory
///     passwords            PasswordFile
///     users/               UserDirectory
///     backup/              BackupDirectory
///     backup/requests.json the `EtcdBackup`s that spec files declare for it; safe to lose
///     restore/             the input of a restore (PreparedRestore)
///     recovery/            working copies for a recovery
///     members/.sentinel    the cluster's uid: proof that the right disk is mounted
///     members/<member>/    identity.json, record.json, data/, log/
///     members/trash/       removed members' data, kept on the disk where it was
///                          (safety rule 9, space before copying)
package struct ClusterDirectory: Sendable {
    package let name: ClusterName
    package let path: String
    package let disk: any Disk
    let encoder = RecordEncoder()

    init(name: ClusterName, path: String, disk: any Disk) {
        self.name = name
        self.path = path
        self.disk = Self.addingTimeouts(to: disk, cluster: path)
    }

    package func record() throws(OperatorError) -> ClusterRecord? {
        let file = path + "/cluster.json"
        guard let bytes = try StateFile.read(file, on: disk) else { return nil }
        let known = known(bytes) ?? encoder.lastRead(bytes)
        let found: ClusterRecord =
            if let known {
                known
            } else {
                try StateFile.decode(ClusterRecord.self, from: bytes, at: file)
            }
        if found.cluster != name {
            throw OperatorError(
                .state,
                "this cluster record belongs to \(found.cluster)",
                at: file,
                remedy: "move it back to that cluster's directory"
            )
        }
        if let flaw = found.flaw {
            throw OperatorError(
                .state,
                "the cluster record is inconsistent: \(flaw)",
                at: file,
                remedy: "restore it from a copy (cluster.json.previous is the previous version)"
            )
        }
        if known == nil { encoder.noteRead(found, from: bytes) }
        return found
    }

    /// Returns the cached record whose encoding is `bytes`, if this value recently read or wrote
    /// it.
    package func known(_ bytes: [UInt8]) -> ClusterRecord? { encoder.record(in: bytes) }

    /// Loads the record in order to manage the cluster, and rewrites it in this version's encoding.
    package func loadAndUpgradeRecord() throws(OperatorError) -> ClusterRecord? {
        guard let record = try record() else { return nil }
        let bytes = encoder.encode(record)
        let isComplete = try onDisk { () throws(DiskError) in
            try disk.read(path + "/cluster.json") == bytes
        }
        // A full disk must not block repairs. If this save fails, the next change persists it.
        if !isComplete { try? save(record) }
        return record
    }

    /// Fallbacks for an unusable record: its previous version and the members' copies. They are
    /// good enough to keep the cluster's ports reserved, but not to act on.
    package func lastKnownRecords() -> [ClusterRecord] {
        // Skip unreadable files. The error in the record itself is reported elsewhere.
        let members = (try? memberNames()) ?? []
        let copies = members.compactMap { try? member($0).recordCopy() }
        let previous = try? StateFile.load(ClusterRecord.self, at: previousRecord, on: disk)
        return ([previous] + copies).compactMap { $0 }.filter { $0.flaw == nil }
    }

    /// Updates the members' existing copies of the record. Errors are returned, not thrown: they
    /// matter only if the record itself is lost before the member's next start.
    package func renewCopies(_ record: ClusterRecord) -> [OperatorError] {
        if record.isExternal { return [] }
        let copy = encoder.encode(record.copyForVolumes)
        return record.members.compactMap { known in
            do throws(OperatorError) {
                try member(known.name).renew(copy, uid: record.uid)
                return nil
            } catch {
                return error
            }
        }
    }

    private var previousRecord: String { path + "/cluster.json.previous" }

    /// Describes the files, other than the record, that show that the cluster was once created.
    package func traces() throws(OperatorError) -> [String] {
        var found: [String] = []
        try onDisk { () throws(DiskError) in
            if try disk.status(previousRecord) != nil { found.append("\(previousRecord) exists") }
        }
        // A damaged status file is harmless, and is not evidence of a cluster.
        if let status = try? status(), let id = status.clusterID {
            found.append("\(path)/status.json refers to cluster \(id)")
        }
        return found
    }

    package func save(_ record: ClusterRecord) throws(OperatorError) {
        try createDirectory(path)
        try StateFile.save(bytes: encoder.encode(record), at: path + "/cluster.json", on: disk)
    }

    /// Also false if the path cannot be examined.
    package func isDirectory(_ path: String) -> Bool {
        (try? disk.status(path))?.isDirectory == true
    }

    package func status() throws(OperatorError) -> ClusterStatus? {
        try StateFile.load(ClusterStatus.self, at: path + "/status.json", on: disk)
    }

    package func save(_ status: ClusterStatus) throws(OperatorError) {
        try createDirectory(path)
        try resave(status)
    }

    /// Saves the status without creating the directory: a cluster that was deleted meanwhile must
    /// leave no files behind (safety rule 11, bootstrap once).
    package func resave(_ status: ClusterStatus) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.replace(path + "/status.json", with: StateFile.encode(status))
        }
    }

    /// The accepted spec, or the declared one until there is a record. Nil if there is neither.
    package func resourceWithoutStatus() throws(OperatorError) -> EtcdCluster? {
        guard let record = try record() else {
            return try StateFile.load(EtcdCluster.self, at: declaration, on: disk)
        }
        var cluster = record.accepted
        cluster.metadata.uid = record.uid
        return cluster
    }

    private var declaration: String { path + "/declared.json" }

    /// Persists the spec from a spec file, for use until there is a record.
    package func keep(declaration cluster: EtcdCluster) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            let bytes = StateFile.encode(cluster)
            if try disk.status(declaration) != nil, try disk.read(declaration) == bytes { return }
            try disk.createDirectory(path)
            try disk.replace(declaration, with: bytes)
        }
    }

    /// Removes the files of a cluster that was declared but never created. Returns false and
    /// removes nothing if there is any evidence that it was created.
    package func forgetDeclaration() throws(OperatorError) -> Bool {
        guard try memberNames().isEmpty, try trashNames().isEmpty, try record() == nil,
            try traces().isEmpty
        else { return false }
        let logs = ["events.jsonl", "events.jsonl.1", "journal.jsonl", "journal.jsonl.1"]
        return try onDisk { () throws(DiskError) in
            let others = ["declared.json", "status.json", "underway.json", "members/.sentinel"]
            for name in others + ["members/trash", "members"] + logs {
                if try disk.status("\(path)/\(name)") != nil { try disk.remove("\(path)/\(name)") }
            }
            // Leave files that the operator did not create.
            if try disk.status(path) != nil, try disk.list(path).isEmpty { try disk.remove(path) }
            return true
        }
    }

    /// The events, oldest first. Repeats are merged into one event with a count.
    package func events() throws(OperatorError) -> [Event] {
        try LineFile(path: path + "/events.jsonl", disk: disk).load(Event.self).folded
    }

    package func append(_ event: Event) throws(OperatorError) {
        try createDirectory(path)
        try LineFile(path: path + "/events.jsonl", disk: disk, maxBytes: 256 << 10).append(event)
    }

    package func journal() throws(OperatorError) -> [JournalEntry] {
        try LineFile(path: path + "/journal.jsonl", disk: disk).load(JournalEntry.self)
    }

    package func append(_ entry: JournalEntry) throws(OperatorError) {
        try createDirectory(path)
        try LineFile(path: path + "/journal.jsonl", disk: disk).append(entry)
    }

    /// Records the changes in progress, so that the next operator can journal them if this one
    /// crashes. The file is useful only if the machine stays up, so it is not synced. Errors are
    /// ignored: losing it costs only a journal line.
    package func save(inProgress changes: [JournalEntry]) {
        try? disk.replaceContent(of: underWay, with: JSON.encode(changes, pretty: false))
    }

    /// The changes that were in progress when the previous operator died.
    package func changesInProgress() -> [JournalEntry] {
        guard let bytes = try? disk.read(underWay, maxSize: 1 << 20) else { return [] }
        return (try? JSON.decode([JournalEntry].self, from: bytes)) ?? []
    }

    private var underWay: String { path + "/underway.json" }

    package func member(_ member: String) -> MemberDirectory {
        MemberDirectory(cluster: self, member: member)
    }

    /// The entries of `members/` that may be member directories, including any that the operator
    /// did not create.
    package func memberNames() throws(OperatorError) -> [String] {
        try names(path + "/members").filter { !$0.hasPrefix(".") && $0 != trash.lastComponent }
    }

    /// Inside `members/`, because that may be a separate file system and a rename cannot leave it.
    package var trash: String { path + "/members/trash" }

    /// Locks all of the cluster's data directories, including those in the trash. Throws if their
    /// disk is not mounted, because then it is unknown whether a process uses them.
    package func claims(_ uid: String) throws(OperatorError) -> [DataClaim] {
        // Includes directories that were moved aside until their path is free.
        var data: [String] = []
        let names = try names(path + "/members")
        try onDisk { () throws(DiskError) in
            if try disk.status(path + "/members") != nil, let problem = sentinelProblem(uid) {
                throw DiskError(.notFound, "lock the member data", path, reason: problem)
            }
            for name in names
            where try disk.status("\(path)/members/\(name)")?.isDirectory == true {
                data.append(member(name).data)
            }
        }
        data += try trashNames().map { "\(trash)/\($0)/data" }
        var claims: [DataClaim] = []
        do throws(OperatorError) {
            for directory in data { claims.append(try DataClaim(data: directory, on: disk)) }
        } catch {
            for claim in claims { claim.release() }
            throw error
        }
        return claims
    }

    package func trashNames() throws(OperatorError) -> [String] {
        try names(trash)
    }

    /// The members whose data is in the trash, or on a disk that does not respond.
    package func membersWithTrashedData() throws(OperatorError) -> Set<String> {
        let names = try trashNames().filter { name in
            (try? disk.status("\(trash)/\(name)/data") == nil) != true
        }
        return Set(names.compactMap(ClusterDirectory.member(inTrash:)))
    }

    /// The data of removed members (`<when>-<member>/data` in the trash) that takes up space on the
    /// same device as `directory`. The data of a member with its own disk stays on that disk. Data
    /// that a process has locked, such as for inspection by a user, is left out.
    package func trash(onDiskOf directory: String) throws(OperatorError) -> [DiskSpace.Trash] {
        let names = try trashNames()
        let device = try onDisk { () throws(DiskError) in try disk.status(directory)?.device }
        // An unreadable entry must not hide the others.
        return names.compactMap { name in try? trash(name, on: device) }
    }

    private func trash(_ name: String, on device: UInt64?) throws -> DiskSpace.Trash? {
        let data = "\(trash)/\(name)/data"
        guard let member = ClusterDirectory.member(inTrash: name),
            let at = Timestamp(fileName: name.dropLast(member.utf8.count + 1)),
            // Deleting a symbolic link would free no space.
            try disk.target(of: data) == nil,
            try disk.status(data)?.device == device
        else { return nil }
        try DataClaim(data: data, on: disk).release()
        return DiskSpace.Trash(path: data, bytes: try disk.size(of: data), member: member, at: at)
    }

    /// Deletes a removed member's data from the trash. Its process log and identity file stay, to
    /// help diagnose the removal. Safe to repeat after a crash.
    package func purge(_ data: String) throws(OperatorError) {
        guard data.hasPrefix(trash + "/") else {
            throw OperatorError(
                .refused,
                "cannot delete a path outside the trash of \(name)",
                at: data
            )
        }
        // A user may have started a member on it for inspection (safety rule 12, proven stopped).
        let claim = try DataClaim(data: data, on: disk)
        defer { claim.release() }
        try onDisk { () throws(DiskError) in
            try disk.removeAll(data)
            try disk.syncDirectory(data.parent)
        }
    }

    /// The member name in a trash entry's name, `<when>-<member>`. Nil if it has another form.
    package static func member(inTrash name: String) -> String? {
        name.firstRange(of: "Z-").map { String(name[$0.upperBound...]) }
    }

    /// Creates `members/` and writes the cluster's uid to `members/.sentinel`.
    package func writeSentinel(_ uid: String) throws(OperatorError) {
        try createDirectory(path + "/members")
        try onDisk { () throws(DiskError) in
            try disk.replace(path + "/members/.sentinel", with: Array("\(uid)\n".utf8))
        }
    }

    /// Recreates the sentinel if nothing else was lost. The members' identity files also prove that
    /// the right disk is mounted.
    package func renewSentinel(_ record: ClusterRecord) throws(OperatorError) {
        let sentinel = path + "/members/.sentinel"
        if try onDisk({ () throws(DiskError) in try disk.status(sentinel) }) != nil { return }
        // Require every member's data. While a user is copying directories back, those not yet
        // copied would otherwise count as lost.
        let known = record.members.filter { $0.adopted == nil && ($0.launched || $0.hasLog) }
        guard !known.isEmpty else { return }
        for one in known {
            let files = member(one.name)
            // If the identity file is lost too, the WAL identifies the owner.
            let isOurs =
                if let identity = try files.identity() {
                    identity.uid == record.uid
                } else {
                    try files.owner(in: record) != nil
                }
            guard isOurs, try files.hasData() else { return }
        }
        try writeSentinel(record.uid)
    }

    /// Why `members/` may not be this cluster's directory. Nil if the sentinel matches.
    package func sentinelProblem(_ uid: String) -> String? {
        let file = path + "/members/.sentinel"
        do throws(DiskError) {
            let text = String(decoding: try disk.read(file, maxSize: 256), as: UTF8.self)
            return text == "\(uid)\n" ? nil : "\(file) belongs to another cluster"
        } catch {
            if error.isAccessDenied { return OperatorError(state: error).description }
            return "cannot read \(file) (\(error.reason)); check that its disk is mounted"
        }
    }

    /// Moves the cluster's directory to `trash`, a path in the state directory's trash.
    package func discard(to trash: String) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            guard try disk.status(path) != nil else { return }
            try disk.createDirectory(trash.parent)
            try disk.rename(path, to: trash)
            try disk.syncDirectory(path.parent)
            try disk.syncDirectory(trash.parent)
        }
    }

    /// The uids of deleted clusters with this name and of their predecessors, according to the
    /// records in the state directory's trash.
    package func predecessorUIDs(trash: String) throws(OperatorError) -> [String] {
        var uids: [String] = []
        for place in try names(trash) where place.hasSuffix("-\(name.namespace)-\(name.name)") {
            // Skip unreadable records.
            let record = try? StateFile.load(
                ClusterRecord.self,
                at: "\(trash)/\(place)/cluster.json",
                on: disk
            )
            guard let record, record.cluster == name else { continue }
            uids += [record.uid] + (record.predecessors ?? [])
        }
        return Set(uids).sorted()
    }

    /// Searches the member disks in `directories` for members of a cluster with this name, and
    /// returns their paths. Clusters with one of `uids` are skipped.
    package func membersElsewhere(
        on directories: [String],
        except uids: [String]
    ) throws(OperatorError) -> [String] {
        var found: [String] = []
        for directory in directories {
            for home in try names(directory) where home.hasPrefix("etcd-operator-") {
                if uids.contains(String(home.dropFirst("etcd-operator-".count))) { continue }
                for member in try names("\(directory)/\(home)") where !member.hasPrefix(".") {
                    let place = "\(directory)/\(home)/\(member)"
                    let identity = try? StateFile.load(
                        MemberDirectory.Identity.self,
                        at: place + "/identity.json",
                        on: disk
                    )
                    if identity?.cluster == name.description { found.append(place) }
                }
            }
        }
        return found
    }

    private func names(_ directory: String) throws(OperatorError) -> [String] {
        try onDisk { () throws(DiskError) in
            try disk.status(directory) == nil ? [] : try disk.list(directory)
        }
    }

    package func createDirectory(_ directory: String) throws(OperatorError) {
        try onDisk { () throws(DiskError) in try disk.createDirectory(directory) }
    }
}
