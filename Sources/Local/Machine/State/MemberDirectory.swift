import ClusterAPI
package import Controller
package import DiskIO
package import Planning
import StateFiles
package import Storage

/// The directory of one member: `identity.json`, `record.json`, `data/`, `log/`, and `damaged` when
/// it found its data corrupt.
package struct MemberDirectory: Sendable {
    let cluster: ClusterDirectory
    package let member: String

    package var path: String { "\(cluster.path)/members/\(member)" }
    /// The value of the member's `--data-dir`.
    package var data: String { path + "/data" }
    package var log: String { path + "/log/member.log" }

    private var damageMark: String { path + "/damaged" }

    private var disk: any Disk { cluster.disk }

    /// Whose files these are. Read in every pass, so it holds nothing else.
    package struct Identity: Hashable, Sendable, Codable {
        package var member: String
        var cluster: String
        package var uid: String

        init(of member: String, _ record: ClusterRecord) {
            self.member = member
            cluster = record.cluster.description
            uid = record.uid
        }
    }

    package func identity() throws(OperatorError) -> Identity? {
        try StateFile.load(Identity.self, at: path + "/identity.json", on: disk)
    }

    /// The record as it was at its last change, from which a lost `cluster.json` can be put
    /// together again.
    package func recordCopy() throws(OperatorError) -> ClusterRecord? {
        try StateFile.load(ClusterRecord.self, at: path + "/record.json", on: disk)
    }

    /// Something is in `data/`, whatever it is.
    package func hasData() throws(OperatorError) -> Bool {
        do throws(DiskError) {
            return try isUsed()
        } catch {
            throw OperatorError(state: error)
        }
    }

    /// Neither engine's database is there. What cannot be read is not missing (safety rule 5).
    package var lacksDatabase: Bool {
        // Ours is moved aside before a snapshot takes its place, and may have done that meanwhile.
        let places = ["store/data.mdb", "snap/db", "store.replaced/data.mdb", "store/data.mdb"]
        do throws(DiskError) {
            for place in places where try disk.status("\(data)/member/\(place)") != nil {
                return false
            }
            return true
        } catch {
            return false
        }
    }

    private func isUsed() throws(DiskError) -> Bool {
        try disk.status(data) != nil ? try !disk.list(data).isEmpty : false
    }

    /// Gives the member a place on a disk of its own, if it has none: its directory is a link that
    /// leads there, so that whoever looks for it finds it where all are.
    ///
    /// - Parameter folder: Must be there: it is what shows that the disk is mounted.
    package func settle(on folder: String, of record: ClusterRecord) throws(OperatorError) {
        let home = "\(folder)/etcd-operator-\(record.uid)"
        let place = "\(home)/\(member)"
        do throws(DiskError) {
            if let target = try disk.target(of: path) {
                // Who may begin with nothing gets a new one where the old was lost.
                let hasLost = try hasLost(path, record.uid)
                if target == place, hasLost { try disk.createDirectory(place) }
                return
            }
            if try disk.status(path) != nil { return }
            guard try disk.status(folder)?.isDirectory == true else {
                let reason = "no such directory; create it, or mount its disk"
                throw DiskError(.notFound, "store member data", folder, reason: reason)
            }
            try disk.createDirectory(place)
            if try disk.status(home + "/.sentinel") == nil {
                try disk.replace(home + "/.sentinel", with: Array("\(record.uid)\n".utf8))
            }
            try disk.createDirectory(path.parent)
            try disk.link(path, to: place)
            try disk.syncDirectory(path.parent)
        } catch {
            throw OperatorError(state: error)
        }
    }

    /// The disk that a link leads to is there, and what it led to is not.
    private func hasLost(_ link: String, _ uid: String) throws(DiskError) -> Bool {
        guard try disk.status(link) == nil, let target = try disk.target(of: link) else {
            return false
        }
        let sentinel = "\(target.parent)/.sentinel"
        guard try disk.status(sentinel) != nil else { return false }
        return try disk.read(sentinel, maxSize: 256) == Array("\(uid)\n".utf8)
    }

    /// Makes the directory and stamps it; what says the same is left alone. Returns why the copy of
    /// the record could not be renewed, which keeps no member from starting.
    @discardableResult
    package func stamp(_ current: ClusterRecord) throws(OperatorError) -> OperatorError? {
        let identity = Identity(of: member, current)
        let old = try self.identity()
        if let old, old != identity {
            // Somebody may have exchanged the data and then the directories: the log decides.
            let owner = try onDisk { () throws(DiskError) in try loggedOwner(in: current) }
            guard old.uid == identity.uid, owner == member else {
                throw OperatorError(
                    .foreign,
                    "the directory belongs to member \(old.member) of cluster \(old.cluster)",
                    at: path,
                    remedy: "move it away"
                )
            }
        }
        try cluster.makeFolder(path + "/log")
        var problem: OperatorError?
        do throws(OperatorError) {
            try write(RecordCopy(of: current, cluster.encoder))
        } catch {
            problem = error
        }
        if old != identity { try StateFile.save(identity, at: path + "/identity.json", on: disk) }
        return problem
    }

    /// Renews the copy of the record, of a member that has one.
    func renew(_ copy: RecordCopy) throws(OperatorError) {
        // Where a disk is not mounted there is no copy, and yet there is one.
        if let problem = cluster.sentinelProblem(copy.uid) {
            throw OperatorError(.state, problem, at: path)
        }
        do throws(DiskError) {
            guard try disk.status(path + "/record.json") != nil else { return }
        } catch {
            throw OperatorError(state: error)
        }
        try write(copy)
    }

    private func write(_ copy: RecordCopy) throws(OperatorError) {
        // A copy that cannot be read is made anew.
        let known = try? disk.read(path + "/record.json", maxSize: copy.bytes.count)
        if known == copy.bytes { return }
        try StateFile.save(bytes: copy.bytes, at: path + "/record.json", on: disk)
    }

    /// Moves everything of a member that has left to the cluster's trash. What is gone already is
    /// done, unless its disk is gone with it.
    ///
    /// - Returns: Where it is from now on; nil when there was nothing left.
    @discardableResult
    package func discard(at when: String, of record: ClusterRecord) throws(OperatorError) -> String?
    {
        let claim = try claimToMove()
        defer { claim?.release() }
        // Somebody may have exchanged directories since they were looked at.
        if case .misplaced(let owner) = state(in: record) {
            throw OperatorError(
                .foreign,
                "cannot move the directory to the trash: it now holds the files of \(owner)",
                at: path
            )
        }
        do throws(DiskError) {
            // A link that leads nowhere by now goes as well.
            let target = try disk.target(of: path)
            if target == nil, try disk.status(path) == nil {
                guard let problem = cluster.sentinelProblem(record.uid) else { return nil }
                throw DiskError(.notFound, "find", path, reason: problem)
            }
            try disk.createDirectory(cluster.trash)
            let place = "\(cluster.trash)/\(when)-\(member)"
            try disk.rename(path, to: place)
            try disk.syncDirectory(path.parent)
            try disk.syncDirectory(cluster.trash)
            return place
        } catch {
            throw OperatorError(state: error)
        }
    }

    /// Takes the place of another, which must be free. Its stamp names the owner from then on: only
    /// the log may have told that, and may be damaged one day.
    package func move(
        to other: MemberDirectory,
        as owner: String,
        _ record: ClusterRecord
    ) throws(OperatorError) {
        let identity = Identity(of: owner, record)
        if try self.identity() != identity {
            try StateFile.save(identity, at: path + "/identity.json", on: disk)
        }
        try onDisk { () throws(DiskError) in
            guard try disk.status(other.path) == nil else {
                throw DiskError(
                    .alreadyExists,
                    "move to \(other.path)",
                    path,
                    reason: "path exists"
                )
            }
            try disk.rename(path, to: other.path)
            try disk.syncDirectory(path.parent)
        }
    }

    /// Notes that the member found its data corrupt; it stays stopped until somebody removes the
    /// note.
    package func mark(damage: String) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.replace(damageMark, with: Array("\(damage)\n".utf8))
        }
    }

    private func damage() throws(DiskError) -> String? {
        guard try disk.status(damageMark) != nil else { return nil }
        let text = String(decoding: try disk.read(damageMark, maxSize: 64 << 10), as: UTF8.self)
        return "the member \(text.prefix { !$0.isNewline }); remove \(damageMark) to retry it"
    }

    /// What the directory is (safety rule 5). Every answer but `unknown` needs evidence.
    package func state(in record: ClusterRecord) -> DirectoryState {
        if let problem = cluster.sentinelProblem(record.uid) { return .unknown(problem) }
        do throws(DiskError) {
            if let link = try danglingLink() {
                if try hasLost(link, record.uid) { return .gone }
                return .unknown("\(link) is a dangling link; mount the disk that it points to")
            }
            guard let status = try disk.status(path) else {
                // What is put aside has a name that is no member's: it asks no further.
                let waits = record.member(member) != nil && isAside(record)
                return waits ? .aside : .gone
            }
            guard status.isDirectory else { return .foreign("\(path) is not a directory") }
            switch try readIdentity() {
            case .absent:
                guard try isUsed() else { return .empty }
                // Its log names the member as well, and `stamp` writes down again what got lost.
                guard let owner = try loggedOwner(in: record) else {
                    return .foreign("\(data) contains files of an unidentified member")
                }
                if owner != member { return .misplaced(owner: owner) }
            case .unusable(let why):
                return .unknown(why)
            case .found(let identity):
                // Somebody may have exchanged no more than the data, and that decides.
                let owner = try loggedOwner(in: record) ?? identity.member
                if identity.uid == record.uid, owner != member, record.member(owner) != nil {
                    return .misplaced(owner: owner)
                }
                guard owner == member, identity.uid == record.uid else {
                    let owner = "\(identity.member) of \(identity.cluster)"
                    return .foreign("\(path) belongs to \(owner) (\(identity.uid))")
                }
            }
            guard try firstSegment() != nil else { return .empty }
            return try damage().map(DirectoryState.damaged) ?? .intact
        } catch {
            return .unknown(error.description)
        }
    }

    /// A symbolic link in the place of the directory or of its data, to where nothing is: a disk
    /// that is not mounted rather than data that are lost.
    private func danglingLink() throws(DiskError) -> String? {
        for place in [path, data] where try disk.status(place) == nil {
            guard try disk.status(place.parent)?.isDirectory == true else { return nil }
            if try disk.list(place.parent).contains(place.lastComponent) { return place }
        }
        return nil
    }

    private func isAside(_ record: ClusterRecord) -> Bool {
        cluster.member(aside(member)).state(in: record) == .misplaced(owner: member)
    }

    private enum Stamp {
        case absent
        case found(Identity)
        case unusable(String)
    }

    private func readIdentity() throws(DiskError) -> Stamp {
        do throws(OperatorError) {
            return try identity().map(Stamp.found) ?? .absent
        } catch {
            return .unusable(error.description)
        }
    }

    /// Takes every lock that a member, ours or etcd's, would hold while it uses the data: the proof
    /// that nobody does, not even a process that cannot be seen from here (safety rule 12). To be
    /// released before a member is started.
    package func claim() throws(OperatorError) -> DataClaim {
        try DataClaim(data: data, on: disk)
    }

    /// The same for who only reads or moves the directory. Of what is on a disk of its own that is
    /// dead or read-only nobody can tell who uses it: nil then.
    package func claimToMove() throws(OperatorError) -> DataClaim? {
        do throws(OperatorError) {
            return try claim()
        } catch {
            let target = (try? disk.target(of: path)) ?? nil
            guard error.code != .foreign, target != nil else { throw error }
            return nil
        }
    }

    /// No member runs on this data again. What is on a disk of its own that takes nothing any more
    /// stays as it is, since the new cluster must not wait for that: only the link to it goes.
    package func retire(_ stamp: RetiredStamp) throws(OperatorError) {
        // Rule 12: nothing is written under a process either.
        guard let claim = try claimToMove() else { return }
        claim.release()
        do throws(DiskError) {
            guard try disk.status(data) != nil else { return }
            try stamp.write(toDataDirectory: data, on: disk)
        } catch {
            let target = (try? disk.target(of: path)) ?? nil
            if target == nil { throw OperatorError(state: error) }
        }
    }

    /// Where a write-ahead log in etcd's layout begins; nil: there is none.
    private func firstSegment() throws(DiskError) -> String? {
        let folder = data + "/member/wal"
        guard try disk.status(folder) != nil else { return nil }
        return try disk.list(folder).first { $0.hasSuffix(".wal") }.map { "\(folder)/\($0)" }
    }

    /// The member whose data it is, as the log says; nil where there is none, or it is nobody's.
    package func owner(in record: ClusterRecord) throws(OperatorError) -> String? {
        try onDisk { () throws(DiskError) in try loggedOwner(in: record) }
    }

    private func loggedOwner(in record: ClusterRecord) throws(DiskError) -> String? {
        guard let segment = try firstSegment(),
            let owner = try Survivor.owner(ofSegment: segment, on: disk),
            String(owner.cluster, radix: 16) == record.clusterID
        else { return nil }
        let id = EtcdMemberID(owner.member)
        return record.members.first { $0.id == id }?.name
    }
}

/// The locks of one member's data, held.
package struct DataClaim: Sendable {
    private let locks: [any DiskLock]

    package init(data: String, on disk: any Disk) throws(OperatorError) {
        var locks: [any DiskLock] = []
        do throws(DiskError) {
            for name in ["member/lock", "member/snap/db"] {
                let path = "\(data)/\(name)"
                if try disk.status(path) != nil { locks.append(try disk.lock(path)) }
            }
        } catch {
            for lock in locks { lock.release() }
            guard error.kind == .locked else { throw OperatorError(state: error) }
            throw OperatorError(
                .foreign,
                "the data directory is locked by another process",
                at: error.path,
                remedy: "find the process (`fuser \(error.path)`, also in containers) and stop it"
            )
        }
        self.locks = locks
    }

    package func release() {
        for lock in locks { lock.release() }
    }
}
