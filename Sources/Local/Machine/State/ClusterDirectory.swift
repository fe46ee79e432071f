package import ClusterAPI
package import Controller
package import DiskIO
package import Planning
import StateFiles

/// What is kept of one cluster:
///
///     cluster.json         ClusterRecord: decided once, never again
///     declared.json        what a file declares, until there is a record
///     status.json          ClusterStatus: last seen; may be lost without harm
///     requests.json        the `EtcdBackup`s that files declare for it; may be lost as well
///     journal.jsonl        one line for each change that was made
///     events.jsonl         what happened, as `etcd-operator events` shows it
///     underway.json        changes under way, for the journal of the next operator
///     pki/                 CertificateDirectory
///     passwords            PasswordFile
///     backup/              BackupDirectory
///     restore/             what a restore begins with (PreparedRestore)
///     recovery/            copies that a recovery works on
///     members/.sentinel    the cluster's uid: proof that the right disk is mounted
///     members/<member>/    identity.json, record.json, data/, log/
///     members/trash/       data that was taken out of use, on its own disk (safety rule 9)
package struct ClusterDirectory: Sendable {
    package let name: ClusterName
    package let path: String
    package let disk: any Disk
    let encoder = RecordEncoder()

    init(name: ClusterName, path: String, disk: any Disk) {
        self.name = name
        self.path = path
        self.disk = disk
    }

    package func record() throws(OperatorError) -> ClusterRecord? {
        let file = path + "/cluster.json"
        guard let bytes = try StateFile.read(file, on: disk) else { return nil }
        let known = known(bytes)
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
        // Only what this version writes is known by its bytes: another may have left something out.
        if known == nil { _ = encoder.encode(found) }
        return found
    }

    /// The record that these bytes of `cluster.json` are, if it was written or read here.
    package func known(_ bytes: [UInt8]) -> ClusterRecord? { encoder.record(in: bytes) }

    /// The record, for whoever goes on with the cluster. What the version that wrote it did not
    /// know yet has the defaults of this one from now on, whatever comes after it (safety rule 35).
    package func completeRecord() throws(OperatorError) -> ClusterRecord? {
        guard var record = try record() else { return nil }
        record.latchDefaults()
        let bytes = encoder.encode(record)
        let isComplete = try onDisk { () throws(DiskError) in
            try disk.read(path + "/cluster.json") == bytes
        }
        // Else with the next change: a disk that is full keeps nobody from healing.
        if !isComplete { try? save(record) }
        return record
    }

    /// What can be learned of the cluster when its record cannot be used: the version before, or
    /// what the members know. Enough to leave its ports alone, too little to act upon.
    package func lastKnownRecords() -> [ClusterRecord] {
        // Whatever cannot be read says nothing; the record's own problem is told elsewhere.
        let members = (try? memberNames()) ?? []
        let copies = members.compactMap { try? member($0).recordCopy() }
        let previous = try? StateFile.load(ClusterRecord.self, at: previousRecord, on: disk)
        return ([previous] + copies).compactMap { $0 }.filter { $0.flaw == nil }
    }

    /// Tells the members' copies of the record, where there are any. Returns what went wrong: it
    /// matters only if the record itself gets lost before the next start.
    package func renewCopies(_ record: ClusterRecord) -> [OperatorError] {
        let copy = RecordCopy(of: record, encoder)
        return record.members.compactMap { known in
            do throws(OperatorError) {
                try member(known.name).renew(copy)
                return nil
            } catch {
                return error
            }
        }
    }

    private var previousRecord: String { path + "/cluster.json.previous" }

    /// Files that are written only for a cluster that exists, beside its record.
    package func traces() throws(OperatorError) -> [String] {
        var found: [String] = []
        do throws(DiskError) {
            if try disk.status(previousRecord) != nil { found.append("\(previousRecord) exists") }
        } catch {
            throw OperatorError(state: error)
        }
        // A status may be damaged without harm; then it is no trace.
        if let status = try? status(), let id = status.clusterID {
            found.append("\(path)/status.json refers to cluster \(id)")
        }
        return found
    }

    package func save(_ record: ClusterRecord) throws(OperatorError) {
        try makeFolder(path)
        try StateFile.save(bytes: encoder.encode(record), at: path + "/cluster.json", on: disk)
    }

    /// False also of what cannot be looked at.
    package func isFolder(_ path: String) -> Bool { (try? disk.status(path))?.isDirectory == true }

    package func status() throws(OperatorError) -> ClusterStatus? {
        try StateFile.load(ClusterStatus.self, at: path + "/status.json", on: disk)
    }

    package func save(_ status: ClusterStatus) throws(OperatorError) {
        try makeFolder(path)
        try resave(status)
    }

    /// The same where there is a folder: a cluster that was discarded meanwhile must leave no trace
    /// (safety rule 11).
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

    /// Remembers what a file declares while there is no record.
    package func keep(declaration cluster: EtcdCluster) throws(OperatorError) {
        do throws(DiskError) {
            let bytes = StateFile.encode(cluster)
            if try disk.status(declaration) != nil, try disk.read(declaration) == bytes { return }
            try disk.createDirectory(path)
            try disk.replace(declaration, with: bytes)
        } catch {
            throw OperatorError(state: error)
        }
    }

    /// Removes what is kept of a cluster that was declared and never created. False, and nothing
    /// is removed, when there is anything of a real one.
    package func forgetDeclaration() throws(OperatorError) -> Bool {
        guard try memberNames().isEmpty, try trashNames().isEmpty, try record() == nil,
            try traces().isEmpty
        else { return false }
        let logs = ["events.jsonl", "events.jsonl.1", "journal.jsonl", "journal.jsonl.1"]
        do throws(DiskError) {
            let others = ["declared.json", "status.json", "underway.json", "members/.sentinel"]
            for name in others + ["members/trash", "members"] + logs {
                if try disk.status("\(path)/\(name)") != nil { try disk.remove("\(path)/\(name)") }
            }
            // Whatever else is there is not ours to remove.
            if try disk.status(path) != nil, try disk.list(path).isEmpty { try disk.remove(path) }
            return true
        } catch {
            throw OperatorError(state: error)
        }
    }

    /// Oldest first, equal ones in a row counted.
    package func events() throws(OperatorError) -> [Event] {
        try LineFile(path: path + "/events.jsonl", disk: disk).load(Event.self).folded
    }

    package func append(_ event: Event) throws(OperatorError) {
        try makeFolder(path)
        try LineFile(path: path + "/events.jsonl", disk: disk, maxBytes: 256 << 10).append(event)
    }

    package func journal() throws(OperatorError) -> [JournalEntry] {
        try LineFile(path: path + "/journal.jsonl", disk: disk).load(JournalEntry.self)
    }

    package func append(_ entry: JournalEntry) throws(OperatorError) {
        try makeFolder(path)
        try LineFile(path: path + "/journal.jsonl", disk: disk).append(entry)
    }

    /// Leaves word of what is being changed, for an operator that comes after one that died
    /// meanwhile. It is of use only where the machine went on, so it need not be durable, and
    /// without it the journal has a line less, no more.
    package func keep(underWay changes: [JournalEntry]) {
        try? disk.replaceContent(of: underWay, with: JSON.encode(changes, pretty: false))
    }

    /// What was being changed when the last operator died.
    package func changesUnderWay() -> [JournalEntry] {
        guard let bytes = try? disk.read(underWay, maxSize: 1 << 20) else { return [] }
        return (try? JSON.decode([JournalEntry].self, from: bytes)) ?? []
    }

    private var underWay: String { path + "/underway.json" }

    package func member(_ member: String) -> MemberDirectory {
        MemberDirectory(cluster: self, member: member)
    }

    /// The directories below `members/` that are or may be members', whoever made them.
    package func memberNames() throws(OperatorError) -> [String] {
        try names(path + "/members").filter { !$0.hasPrefix(".") && $0 != trash.lastComponent }
    }

    /// `members/` may be a disk of its own, which nothing leaves by a rename.
    package var trash: String { path + "/members/trash" }

    /// All data of the cluster, in use and put away, held. Where its disk is not mounted nobody can
    /// tell who uses it.
    package func claims(_ uid: String) throws(OperatorError) -> [DataClaim] {
        // Also what is put aside until its place is free.
        var data: [String] = []
        let names = try names(path + "/members")
        do throws(DiskError) {
            if try disk.status(path + "/members") != nil, let problem = sentinelProblem(uid) {
                throw DiskError(.notFound, "lock the member data", path, reason: problem)
            }
            for name in names
            where try disk.status("\(path)/members/\(name)")?.isDirectory == true {
                data.append(member(name).data)
            }
        } catch {
            throw OperatorError(state: error)
        }
        data += try trashNames().map { "\(trash)/\($0)/data" }
        var claims: [DataClaim] = []
        do throws(OperatorError) {
            for place in data { claims.append(try DataClaim(data: place, on: disk)) }
        } catch {
            for claim in claims { claim.release() }
            throw error
        }
        return claims
    }

    package func trashNames() throws(OperatorError) -> [String] {
        try names(trash)
    }

    /// What members had stored that are no more, where it takes space from the disk of this folder:
    /// `<when>-<member>/data`. That of a member on a disk of its own is there still, and what
    /// somebody looks into is his.
    package func trash(onDiskOf folder: String) throws(OperatorError) -> [DiskSpace.Trash] {
        let names = try trashNames()
        let device = try onDisk { () throws(DiskError) in try disk.status(folder)?.device }
        // One that cannot be looked into hides no other.
        return names.compactMap { name in try? trash(name, on: device) }
    }

    /// - Parameter name: Of a directory in the trash.
    private func trash(_ name: String, on device: UInt64?) throws -> DiskSpace.Trash? {
        let data = "\(trash)/\(name)/data"
        guard let member = ClusterDirectory.member(inTrash: name),
            let at = Timestamp(fileName: name.dropLast(member.utf8.count + 1)),
            // Of a link nothing but the link would go.
            try disk.target(of: data) == nil,
            try disk.status(data)?.device == device
        else { return nil }
        try DataClaim(data: data, on: disk).release()
        return DiskSpace.Trash(path: data, bytes: try disk.size(of: data), member: member, at: at)
    }

    /// Removes what a member had stored that is no more. What it has logged and whose it was stay,
    /// for whoever wants to know why it left. One that a crash has interrupted is done again.
    package func purge(_ data: String) throws(OperatorError) {
        guard data.hasPrefix(trash + "/") else {
            throw OperatorError(
                .refused,
                "cannot delete a path outside the trash of \(name)",
                at: data
            )
        }
        // Rule 12: somebody may have started it to look into it.
        let claim = try DataClaim(data: data, on: disk)
        defer { claim.release() }
        try onDisk { () throws(DiskError) in
            try disk.removeAll(data)
            try disk.syncDirectory(data.parent)
        }
    }

    /// Whose place in the trash has this name; nil when that is not one that members get.
    package static func member(inTrash name: String) -> String? {
        name.firstRange(of: "Z-").map { String(name[$0.upperBound...]) }
    }

    /// Makes `members/` and leaves the cluster's uid in it.
    package func writeSentinel(_ uid: String) throws(OperatorError) {
        try makeFolder(path + "/members")
        try onDisk { () throws(DiskError) in
            try disk.replace(path + "/members/.sentinel", with: Array("\(uid)\n".utf8))
        }
    }

    /// Makes the sentinel anew where it alone was lost: the members' own stamps show as well that
    /// the right disk is mounted.
    package func renewSentinel(_ record: ClusterRecord) throws(OperatorError) {
        do throws(DiskError) {
            if try disk.status(path + "/members/.sentinel") != nil { return }
        } catch {
            throw OperatorError(state: error)
        }
        // While directories are put back those that are still to come would pass for lost.
        let known = record.members.filter { $0.adopted == nil && ($0.launched || $0.hasLog) }
        guard !known.isEmpty else { return }
        for one in known {
            let files = member(one.name)
            // Where the stamp is lost too the log says whose it is.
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

    /// Why `members/` cannot be trusted to be the directory it was; nil when it can.
    package func sentinelProblem(_ uid: String) -> String? {
        let file = path + "/members/.sentinel"
        do throws(DiskError) {
            let text = String(decoding: try disk.read(file, maxSize: 256), as: UTF8.self)
            return text == "\(uid)\n" ? nil : "\(file) belongs to another cluster"
        } catch {
            return "cannot read \(file) (\(error.reason)); check that its disk is mounted"
        }
    }

    /// Moves everything to the trash of the state directory.
    package func discard(to trash: String) throws(OperatorError) {
        do throws(DiskError) {
            guard try disk.status(path) != nil else { return }
            try disk.createDirectory(trash.parent)
            try disk.rename(path, to: trash)
            try disk.syncDirectory(path.parent)
            try disk.syncDirectory(trash.parent)
        } catch {
            throw OperatorError(state: error)
        }
    }

    /// The uids of clusters that had this name and were deleted, by what is left of them in the
    /// trash of the state directory.
    package func deletedBefore(trash: String) throws(OperatorError) -> [String] {
        var uids: [String] = []
        for place in try names(trash) where place.hasSuffix("-\(name.namespace)-\(name.name)") {
            // One that cannot be read says nothing.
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

    /// Where there is data of this cluster's members on disks of their own, of none of these uids.
    package func membersElsewhere(
        on folders: [String],
        except uids: [String]
    ) throws(OperatorError) -> [String] {
        var found: [String] = []
        for folder in folders {
            for home in try names(folder) where home.hasPrefix("etcd-operator-") {
                if uids.contains(String(home.dropFirst("etcd-operator-".count))) { continue }
                for member in try names("\(folder)/\(home)") where !member.hasPrefix(".") {
                    let place = "\(folder)/\(home)/\(member)"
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

    private func names(_ folder: String) throws(OperatorError) -> [String] {
        do throws(DiskError) {
            return try disk.status(folder) == nil ? [] : try disk.list(folder)
        } catch {
            throw OperatorError(state: error)
        }
    }

    package func makeFolder(_ folder: String) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.createDirectory(folder)
        }
    }
}
