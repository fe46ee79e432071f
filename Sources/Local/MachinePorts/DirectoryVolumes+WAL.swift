import ClusterAPI
package import Controller
import DiskIO
import Machine
package import Planning
import StateFiles
import Storage

extension DirectoryVolumes {
    /// etcd mistakes some damage for a torn write, truncates the WAL there and starts. It does so
    /// only in the last segment, so a start costs one read of about 64 MB. `etcd-member` checks its
    /// own WAL.
    package func verifyWAL(
        of name: String,
        binary: String,
        in record: ClusterRecord
    ) async throws(OperatorError) {
        guard let damage = try await walDamage(of: name, binary: binary, record) else { return }
        try directory.member(name).mark(damage: "\(ExitCause.corruption(damage))")
        throw OperatorError(.damaged, "cannot start \(name): \(damage)")
    }

    private func walDamage(
        of name: String,
        binary: String,
        _ record: ClusterRecord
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
        guard let lastIndex = verified, record.voters.map(\.name) == [name],
            record.unmanagedVoters == nil
        else {
            return nil
        }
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
