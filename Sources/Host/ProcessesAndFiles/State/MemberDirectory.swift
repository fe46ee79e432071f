package import Adapters
import ClusterAPI
package import ClusterModel
package import Controller
package import DiskIO
package import Storage

/// The directory of one member: `identity.json`, `record.json`, `data/`, `log/`, and a `damaged`
/// marker file if the member found its data corrupt.
package struct MemberDirectory: Sendable {
    let cluster: ClusterDirectory
    package let member: String

    package var path: String { "\(cluster.path)/members/\(member)" }
    /// The value of the member's `--data-dir`.
    package var data: String { path + "/data" }
    package var log: String { path + "/log/member.log" }

    /// The member's copy of the cluster record, from which a lost `cluster.json` can be rebuilt.
    package var copyPath: String { path + "/record.json" }

    private var damageMarker: String { path + "/damaged" }

    private var disk: any Disk { cluster.disk }

    /// The owner of the directory. It is read in every reconcile, so it holds nothing else.
    package struct Identity: Hashable, Sendable, Codable {
        package var member: String
        var cluster: String
        package var uid: String

        init(of member: String, _ record: some VolumeRecord) {
            self.member = member
            cluster = record.cluster.description
            uid = record.uid
        }
    }

    package func identity() throws(OperatorError) -> Identity? {
        try StateFile.load(Identity.self, at: path + "/identity.json", on: disk)
    }

    package func recordCopy() throws(OperatorError) -> ClusterRecord? {
        try StateFile.load(ClusterRecord.self, at: copyPath, on: disk)
    }

    /// Whether `data/` contains any file, valid or not.
    package func hasData() throws(OperatorError) -> Bool {
        try onDisk(dataHasFiles)
    }

    /// Whether neither engine's database file exists. An unreadable file does not count as missing
    /// (safety rule 5, proven loss).
    package var lacksDatabase: Bool {
        // Installing a snapshot renames `store` to `store.replaced` and then puts a new `store` in
        // place. That may happen between these checks, so `store` is checked twice.
        let places = ["store", "store.replaced", "store"].map { "\(data)/member/\($0)" }
        do throws(DiskError) {
            for place in places where try hasDatabase(place) { return false }
            return try disk.status(data + "/member/snap/db") == nil
        } catch {
            return false
        }
    }

    /// From 0.7.0 on, `data.mdb` is a few bytes that keep older members out. A member puts deleted
    /// value files back by itself.
    private func hasDatabase(_ store: String) throws(DiskError) -> Bool {
        let old = try disk.status(store + "/data.mdb")
        if let old, !(32..<4096).contains(old.size) { return true }
        return try disk.status(store + "/rows.mdb") != nil
    }

    /// The bytes that either engine has stored of a snapshot that it is receiving; nil if there is
    /// none. A file may vanish meanwhile, and the next observation measures again.
    package var incomingSnapshotSize: Int64? {
        var paths: [String] = []
        for folder in ["\(data)/member/snap", "\(data)/member/snapshot"] {
            let names: [String] = (try? disk.list(folder)) ?? []
            paths += names.filter { $0.hasPrefix("tmp") }.map { "\(folder)/\($0)" }
        }
        var sizes: [Int64] = paths.compactMap { try? disk.status($0)?.size }
        if let rows = try? disk.size(of: data + "/member/store.incoming") { sizes.append(rows) }
        return sizes.isEmpty ? nil : sizes.reduce(0, +)
    }

    private func dataHasFiles() throws(DiskError) -> Bool {
        try disk.status(data) != nil ? try !disk.list(data).isEmpty : false
    }

    /// Creates the member's directory on a separate disk, unless it already has a directory. `path`
    /// becomes a symbolic link to it, so that all members are found under `members/`.
    ///
    /// - Parameter directory: Must exist, as proof that the disk is mounted.
    package func create(on directory: String, of record: some VolumeRecord) throws(OperatorError) {
        let home = "\(directory)/etcd-operator-\(record.uid)"
        let place = "\(home)/\(member)"
        try onDisk { () throws(DiskError) in
            if let target = try disk.target(of: path) {
                // A member that may start empty gets a new directory if its old one was lost.
                let isTargetLost = try isTargetLost(path, record.uid)
                if target == place, isTargetLost { try disk.createDirectory(place) }
                return
            }
            if try disk.status(path) != nil { return }
            guard try disk.status(directory)?.isDirectory == true else {
                let reason = "no such directory; create it, or mount its disk"
                throw DiskError(.notFound, "store member data", directory, reason: reason)
            }
            try disk.createDirectory(place)
            if try disk.status(home + "/.sentinel") == nil {
                try disk.replace(home + "/.sentinel", with: Array("\(record.uid)\n".utf8))
            }
            try disk.createDirectory(path.parent)
            try disk.link(path, to: place)
            try disk.syncDirectory(path.parent)
        }
    }

    /// Whether the link's target is missing although its disk is mounted, as the sentinel proves.
    private func isTargetLost(_ link: String, _ uid: String) throws(DiskError) -> Bool {
        guard try disk.status(link) == nil, let target = try disk.target(of: link) else {
            return false
        }
        let sentinel = "\(target.parent)/.sentinel"
        guard try disk.status(sentinel) != nil else { return false }
        return try disk.read(sentinel, maxSize: 256) == Array("\(uid)\n".utf8)
    }

    /// Creates the directory and writes `identity.json` and `record.json`, unless they are up to
    /// date. A failure to update `record.json` is returned, not thrown, because it must not keep
    /// the member from starting.
    @discardableResult
    package func stamp(_ current: ClusterRecord) throws(OperatorError) -> OperatorError? {
        try stamp(current, copy: cluster.encoder.encode(current.copyForVolumes))
    }

    /// - Parameter copy: The content of `record.json`.
    package func stamp(
        _ current: some VolumeRecord,
        copy: [UInt8]
    ) throws(OperatorError) -> OperatorError? {
        let identity = Identity(of: member, current)
        let old = try self.identity()
        if let old, old != identity {
            // A user may have swapped the data and then the directories, so the WAL decides.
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
        try cluster.createDirectory(path + "/log")
        var problem: OperatorError?
        do throws(OperatorError) {
            try write(copy)
        } catch {
            problem = error
        }
        if old != identity { try StateFile.save(identity, at: path + "/identity.json", on: disk) }
        return problem
    }

    /// Updates the member's copy of the record, if it has one.
    package func renew(_ copy: [UInt8], uid: String) throws(OperatorError) {
        // If the disk is not mounted, an existing copy would look absent and stay stale.
        if let problem = cluster.sentinelProblem(uid) {
            throw OperatorError(.state, problem, at: path)
        }
        let status = try onDisk { () throws(DiskError) in try disk.status(copyPath) }
        if status != nil { try write(copy) }
    }

    private func write(_ copy: [UInt8]) throws(OperatorError) {
        // An unreadable copy is rewritten.
        let known = try? disk.read(copyPath, maxSize: copy.count)
        if known == copy { return }
        try StateFile.save(bytes: copy, at: copyPath, on: disk)
    }

    /// Moves a removed member's directory to the cluster's trash. A missing directory counts as
    /// success, unless the disk of `members/` is missing too.
    ///
    /// - Returns: The path in the trash, or nil if there was nothing to move.
    @discardableResult
    package func discard(
        at when: String,
        of record: some VolumeRecord
    ) throws(OperatorError) -> String? {
        let claim = try claimToMove()
        defer { claim?.release() }
        // A user may have swapped directories since they were observed.
        if case .misplaced(let owner) = state(in: record) {
            throw OperatorError(
                .foreign,
                "cannot move the directory to the trash: it now holds the files of \(owner)",
                at: path
            )
        }
        return try onDisk { () throws(DiskError) in
            // A dangling link is moved too.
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
        }
    }

    /// Renames the directory to the path of `other`, which must not exist. First writes `owner` to
    /// the identity file: the WAL may be the only other evidence, and could be damaged later.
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

    /// Records that the member found its data corrupt. It stays stopped until a user removes the
    /// marker file.
    package func mark(damage: String) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.replace(damageMarker, with: Array("\(damage)\n".utf8))
        }
    }

    package func isMarkedDamaged() throws(OperatorError) -> Bool {
        try onDisk { () throws(DiskError) in try disk.status(damageMarker) != nil }
    }

    private func damage() throws(DiskError) -> String? {
        guard try disk.status(damageMarker) != nil else { return nil }
        let text = String(decoding: try disk.read(damageMarker, maxSize: 64 << 10), as: UTF8.self)
        return "the member \(text.prefix { !$0.isNewline }); remove \(damageMarker) to retry it"
    }

    /// Classifies the directory. Every state but `unknown` needs evidence (safety rule 5, proven
    /// loss).
    package func state(in record: some VolumeRecord) -> DirectoryState {
        if let problem = cluster.sentinelProblem(record.uid) { return .unknown(problem) }
        do throws(DiskError) {
            if let link = try danglingLink() {
                if try isTargetLost(link, record.uid) { return .gone }
                return .unknown(try advice(onDangling: link, in: record))
            }
            guard let status = try disk.status(path) else {
                // An aside name is never a member's name, so the recursion stops there.
                let isMovedAside = record.volumeOwner(member) != nil && isAside(record)
                return isMovedAside ? .aside : .gone
            }
            guard status.isDirectory else { return .foreign("\(path) is not a directory") }
            let stamped: Identity?
            do throws(OperatorError) {
                stamped = try identity()
            } catch {
                return .unknown(error.description)
            }
            if let identity = stamped {
                // A user may have swapped only `data/`, so the WAL overrides the identity file.
                let owner = try loggedOwner(in: record) ?? identity.member
                if identity.uid == record.uid, owner != member, record.volumeOwner(owner) != nil {
                    return .misplaced(owner: owner)
                }
                guard owner == member, identity.uid == record.uid else {
                    let owner = "\(identity.member) of \(identity.cluster)"
                    return .foreign("\(path) belongs to \(owner) (\(identity.uid))")
                }
            } else {
                guard try dataHasFiles() else { return .empty }
                // The WAL also identifies the member, and `stamp` rewrites the lost identity file.
                guard let owner = try loggedOwner(in: record) else {
                    return .foreign("\(data) contains files of an unidentified member")
                }
                if owner != member { return .misplaced(owner: owner) }
            }
            guard try firstSegment() != nil else { return .empty }
            return try damage().map(DirectoryState.damaged) ?? .intact
        } catch {
            if error.isAccessDenied { return .unknown(OperatorError(state: error).description) }
            return .unknown(error.description)
        }
    }

    /// Returns `path` or `data` if it is a dangling symbolic link, which suggests an unmounted disk
    /// rather than data loss.
    private func danglingLink() throws(DiskError) -> String? {
        for place in [path, data] where try disk.status(place) == nil {
            guard try disk.status(place.parent)?.isDirectory == true else { return nil }
            if try disk.list(place.parent).contains(place.lastComponent) { return place }
        }
        return nil
    }

    /// Only a user can know that a copy is current, and an older one would undo writes.
    private func advice(
        onDangling link: String,
        in record: some VolumeRecord
    ) throws(DiskError) -> String {
        let advice = "\(link) is a dangling link; mount the disk that it points to"
        guard link == path else { return advice }
        for directory in record.storagePaths {
            let copy = "\(directory)/etcd-operator-\(record.uid)/\(member)"
            guard try disk.status(copy) != nil else { continue }
            return "\(advice), or if you copied that disk after the member last ran, run "
                + "`ln -sfn \(copy.shellQuoted) \(link.shellQuoted)`"
        }
        return advice
    }

    private func isAside(_ record: some VolumeRecord) -> Bool {
        cluster.member(aside(member)).state(in: record) == .misplaced(owner: member)
    }

    /// Takes every lock that a member of either engine holds while it uses the data. This proves
    /// that no process uses it, not even one that is invisible from here (safety rule 12, proven
    /// stopped). Release the claim before starting a member.
    package func claim() throws(OperatorError) -> DataClaim {
        try DataClaim(data: data, on: disk)
    }

    /// Like `claim()`, for callers that only read or move the directory. Returns nil if the data is
    /// on a separate disk that has failed or is read-only, where the locks cannot be tested.
    package func claimToMove() throws(OperatorError) -> DataClaim? {
        do throws(OperatorError) {
            return try claim()
        } catch {
            let target = try? disk.target(of: path)
            guard error.code != .foreign, target != nil else { throw error }
            return nil
        }
    }

    /// Marks the data as retired, so that no member starts on it again. Data on a separate disk
    /// that rejects writes stays unmarked, because the new cluster must not wait for that disk.
    /// Only the link to it is discarded later.
    package func retire(_ stamp: RetiredMarker) throws(OperatorError) {
        // Never write to data that a process holds (safety rule 12, proven stopped).
        guard let claim = try claimToMove() else { return }
        claim.release()
        do throws(DiskError) {
            guard try disk.status(data) != nil else { return }
            try stamp.write(toDataDirectory: data, on: disk)
        } catch {
            let target = try? disk.target(of: path)
            if target == nil { throw OperatorError(state: error) }
        }
    }

    /// The path of the first WAL segment in etcd's layout. Nil if there is none.
    private func firstSegment() throws(DiskError) -> String? {
        let directory = data + "/member/wal"
        guard try disk.status(directory) != nil else { return nil }
        return try disk.list(directory).first { $0.hasSuffix(".wal") }.map { "\(directory)/\($0)" }
    }

    /// The member that owns the data, according to the WAL. Nil if there is no WAL, or it belongs
    /// to no member in `record`.
    package func owner(in record: ClusterRecord) throws(OperatorError) -> String? {
        try onDisk { () throws(DiskError) in try loggedOwner(in: record) }
    }

    private func loggedOwner(in record: some VolumeRecord) throws(DiskError) -> String? {
        guard let segment = try firstSegment(),
            let owner = try Survivor.owner(ofSegment: segment, on: disk),
            String(owner.cluster, radix: 16) == record.clusterID
        else { return nil }
        let id = EtcdMemberID(owner.member)
        return record.volumeOwners.first { $0.id == id }?.name
    }
}

/// Holds the locks on one member's data directory.
package struct DataClaim: Sendable {
    private let locks: [any DiskLock]

    /// - Parameter toRead: Keeps only writers out, so the directory may be read-only.
    package init(data: String, on disk: any Disk, toRead: Bool = false) throws(OperatorError) {
        var locks: [any DiskLock] = []
        do throws(DiskError) {
            for name in ["member/lock", "member/snap/db"] {
                let path = "\(data)/\(name)"
                guard try disk.status(path) != nil else { continue }
                locks.append(try toRead ? disk.lockToRead(path) : disk.lock(path))
            }
        } catch {
            for lock in locks { lock.release() }
            guard error.kind == .locked else { throw OperatorError(state: error) }
            let stop = "find the process (`fuser \(error.path)`, also in containers) and stop it"
            throw OperatorError(
                .foreign,
                "the data directory is locked by another process",
                at: error.path,
                remedy: toRead ? "use a file from `etcdctl snapshot save`, or \(stop)" : stop
            )
        }
        self.locks = locks
    }

    package func release() {
        for lock in locks { lock.release() }
    }
}
