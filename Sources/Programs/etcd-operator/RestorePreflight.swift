import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles
import Verbs

/// Checks, before the spec is edited, for problems that would make the operator refuse a restore
/// after fetching the snapshot.
struct RestorePreflight {
    private let source: String
    private let record: ClusterRecord?
    private let engine: EtcdVersion?
    private let backup: Backup?
    /// Nil unless the source is a local snapshot file.
    private let traits: DatabaseTraits?
    /// The size of the snapshot in bytes; nil if unknown.
    private let size: Int64?
    /// The source could have authentication enabled, but has to be fetched to find out.
    private let mayHaveAuth: Bool

    /// A snapshot file that has passed the checks which need no spec.
    struct LocalSnapshot {
        var traits: DatabaseTraits?
        var facts: SnapshotFacts?
        var size: Int64?

        /// Throws if the path is neither an intact snapshot nor a member's directory.
        ///
        /// - Parameter scratch: A directory for temporary files.
        static func read(
            _ path: String,
            named name: String,
            scratch: String
        ) async throws -> LocalSnapshot {
            var result = LocalSnapshot()
            guard
                let plain = try RestoreSourceCheck.snapshot(at: path, named: name, scratch: scratch)
            else { return result }
            result.size = try FileDisk().status(plain)?.size
            do throws(OperatorError) {
                result.facts = try await SnapshotFacts.read(plain, named: name, in: scratch)
                result.traits = try await DatabaseTraits.read(plain)
            } catch {
                if error.code == .damaged { throw error }
                // The operator may have a member binary that this command cannot find.
                RestorePreflight.warn("cannot inspect \(name): \(error)")
            }
            return result
        }
    }

    init(
        named name: String,
        backup: Backup?,
        snapshot: LocalSnapshot?,
        in directory: ClusterDirectory
    ) throws {
        // A damaged status must not prevent a restore; the operator repeats every check.
        let status = try? directory.status()
        if let backup {
            source = "backup \(backup.name)"
            // etcd's auth revision is 1 until a user or role is added.
            mayHaveAuth = (backup.authRevision ?? 0) > 1
        } else {
            source = name
            mayHaveAuth = snapshot?.traits == nil
        }
        record = try directory.record()
        engine = status?.members.compactMap { $0.version.flatMap { EtcdVersion($0) } }.min()
        self.backup = backup
        traits = snapshot?.traits
        size = backup?.snapshot.size ?? snapshot?.size
    }

    /// Throws if the restore is certain to be refused, and warns if it may be.
    func check(against spec: ClusterSpec) throws {
        try traits?.checkAuthentication(of: source, spec, record)
        let upstream = spec.isEmbedded || record?.hasEmbeddedMembers == true ? nil : engine
        if engine != nil { try traits?.checkVersion(of: source, upstream: upstream) }
        if let shortfall = spec.quotaShortfall(forDatabaseOf: size) { Self.warn(shortfall) }
        let worstCase = traits ?? DatabaseTraits(isAuthEnabled: mayHaveAuth)
        let cause = traits == nil ? "if \(source) has" : "because \(source) has"
        let outcome = worstCase.embeddedAuth(spec, record)
        if outcome == .disabled {
            Self.warn("\(cause) authentication enabled, the restore will turn it off")
        } else if outcome == .kept, !spec.auth.hasCredentials {
            let effect = "the operator will refuse it unless spec.auth says what to do with it"
            Self.warn("\(cause) authentication enabled, \(effect)")
        }
        guard let backup, engine != nil else { return }
        // Only a warning: during an upgrade, a member's version is ahead of the storage version.
        let newest = DatabaseTraits(storageVersion: EtcdVersion(backup.etcdVersion))
        do throws(OperatorError) {
            try newest.checkVersion(of: source, upstream: upstream)
        } catch {
            Self.warn(
                "\(source) was taken from etcd \(backup.etcdVersion); the operator will refuse it "
                    + "if the cluster's engine cannot open its storage version"
            )
        }
    }

    static func warn(_ message: String) {
        Terminal.standardError.write("warning: \(message)\n")
    }
}
