import Adapters
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Logging
import ProcessesAndFiles
import Storage
import Synchronization

struct DirectoryMemberData: MemberData, DirectoryPort {
    let volumes: DirectoryVolumes

    func location(of member: String) -> String { directory.member(member).path }

    func stamp(_ member: String, in record: ClusterRecord) async throws(OperatorError) {
        let files = directory.member(member)
        if let disk = record.member(member)?.disk { try files.create(on: disk, of: record) }
        warn(ofStaleCopy: try files.stamp(record))
    }

    func warn(ofStaleCopy problem: OperatorError?) {
        guard let problem else { return }
        logger.warning(
            "cannot update a member's copy of the cluster record",
            metadata: ["error": "\(problem)"]
        )
    }

    func checkUnused(_ member: String) async throws(OperatorError) {
        try directory.member(member).claim().release()
    }

    func checkMovable(_ member: String) async throws(OperatorError) {
        try directory.member(member).claimToMove()?.release()
    }

    func clusterVersion(in member: String) async throws(OperatorError) -> EtcdVersion? {
        let data = directory.member(member).data
        return try EtcdDatabase(dataDirectory: data, on: directory.disk).clusterVersion()
    }

    func markDamaged(_ member: String, because reason: String) async throws(OperatorError) {
        try directory.member(member).mark(damage: reason)
    }

    func move(
        _ member: String,
        from source: String,
        to target: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> Bool {
        let files = directory.member(source)
        let claim = try files.claim()
        defer { claim.release() }
        // An empty directory has no owner. Move it if it has swapped paths with another member's
        // data.
        let isSwapped =
            files.state(in: record) == .empty
            && directory.member(member).state(in: record) == .misplaced(owner: source)
        guard isSwapped || files.state(in: record) == .misplaced(owner: member) else {
            return false
        }
        try files.move(to: directory.member(target), as: member, record)
        return true
    }

    func moveToTrash(
        _ member: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> String? {
        try directory.member(member).discard(at: clocks.wallNow().fileName, of: record)
    }

    func exportChanges(
        of member: String,
        after revision: Int64
    ) async throws(OperatorError) -> LastWrites.File {
        try await checkUnused(member)
        let path = "\(directory.path)/\(LastWrites.exportPath)"
        try directory.createDirectory(path.parent)
        _ = try await tools.tail(of: directory.member(member).data, export: (revision, path))
        return LastWrites.File(path: LastWrites.exportPath)
    }

    /// etcd mistakes some damage for a torn write, truncates the WAL there and starts. It does so
    /// only in the last segment, so a start costs one read of about 64 MB. `etcd-member` checks its
    /// own WAL.
    func verifyWAL(
        of name: String,
        binary: String,
        in record: some VolumeRecord
    ) async throws(OperatorError) {
        guard let damage = try await walDamage(of: name, binary: binary, record) else { return }
        try directory.member(name).mark(damage: "\(ExitCause.corruption(damage))")
        throw OperatorError(.damaged, "cannot start \(name): \(damage)")
    }

    private func walDamage(
        of name: String,
        binary: String,
        _ record: some VolumeRecord
    ) async throws(OperatorError) -> String? {
        let data = directory.member(name).data
        let wal = data + "/member/wal"
        let verified: UInt64?
        do throws(WALError) {
            verified = try WAL.verifyLastSegment(on: directory.disk, directory: wal)
        } catch {
            if case .disk(let cause) = error { throw OperatorError(state: cause) }
            return error.description
        }
        // A truncated WAL looks like a torn write. A follower gets the lost entries again, but a
        // sole voter reuses their indexes and skips new writes as already applied.
        guard let lastIndex = verified, record.volumeIntent.soleVoter == name else { return nil }
        let database = EtcdDatabase(dataDirectory: data, on: directory.disk)
        // etcd reports an unreadable database itself.
        guard let applied = try? database.consistentIndex(), applied > lastIndex else { return nil }
        guard try await programs.version(of: binary).syncsBeforeApplying else { return nil }
        return "the WAL in \(wal) ends at entry \(lastIndex), but the database has applied entry "
            + "\(applied); restore the cluster from a backup, or from \(data)/member/snap/db"
    }
}

extension EtcdVersion {
    /// Whether a sole voter syncs an entry to its WAL before it applies it. In earlier releases, a
    /// crash alone can leave the database ahead of the WAL (etcd-io/etcd#14370).
    fileprivate var syncsBeforeApplying: Bool {
        self >= EtcdVersion(3, 5, 5) || (self >= EtcdVersion(3, 4, 21) && self < EtcdVersion(3, 5))
    }
}
