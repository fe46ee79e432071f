package import DiskIO
package import EtcdProto
package import Keyspace
package import Logging
import Raft
package import Storage

/// Recovers a surviving member's keyspace after quorum loss by applying its whole WAL, committed or
/// not.
///
/// It works offline, on a copy of the member's files. An entry not known to be committed may have
/// been acknowledged by the lost members, and if this is the survivors' newest log, an election
/// among them would commit it.
package struct SurvivorReplay {
    package let memberID: MemberID
    package let clusterID: ClusterID
    /// The WAL's last index and its previous commit index.
    package let raise: WAL.CommitRaise
    /// The keyspace with every entry applied and durable in the backend.
    package let keyspace: Keyspace
    package let backend: any Backend

    /// Raises the commit index of the WAL in `directory` to its last entry and applies everything.
    /// Safe to repeat after a crash.
    ///
    /// - Parameter predatesAuth: A release without authentication wrote the log. If it ignored an
    ///   enabled flag, it acknowledged writes that a permission check would now reject.
    package init(
        _ store: StoreDirectories,
        on disk: any Disk,
        log directory: String,
        predatesAuth: Bool = false,
        logger: Logger
    ) throws(StartError) {
        do {
            raise = try WAL.raiseCommit(on: disk, directory: directory)
        } catch {
            throw .log(error)
        }
        let (backend, keyspace, log) = try Startup.open(
            store,
            on: disk,
            directory: directory,
            first: nil
        )
        log.wal.close()
        keyspace.ignoresAuth = predatesAuth && keyspace.auth.isEnabled
        self.backend = backend
        self.keyspace = keyspace
        (memberID, clusterID) = (log.memberID, log.clusterID)
        do throws(StartError) {
            let member = try Member(
                configuration: Self.configuration(log),
                keyspace: keyspace,
                backend: backend,
                contents: log.contents,
                logger: logger
            )
            do throws(BackendError) {
                try member.replay()
            } catch {
                throw .backend(error)
            }
            guard member.appliedIndex == raise.lastIndex else {
                throw .logTooShort(last: member.appliedIndex, applied: raise.lastIndex)
            }
        } catch {
            backend.close()
            throw error
        }
    }

    /// The configuration of a member that only applies entries. The resulting rows depend on
    /// neither the cluster version nor the quota.
    private static func configuration(_ log: Startup.OpenLog) -> MemberConfiguration {
        var configuration = MemberConfiguration(
            name: "",
            memberID: log.memberID,
            clusterID: log.clusterID,
            peerURLs: [],
            clientURLs: [],
            seed: 1,
            startMilliseconds: 0
        )
        configuration.serverVersion = ServerVersion(major: .max, minor: 0)
        configuration.quotaBackendBytes = -1
        return configuration
    }
}

extension SurvivorReplay {
    /// Writes the keyspace into an empty file, as a client's `snapshot save` does.
    package func write(to file: any DiskFile) throws(SnapshotError) -> SnapshotStatus {
        let view: any BackendView
        do {
            view = try backend.openView()
        } catch {
            throw .backend(error)
        }
        defer { view.close() }
        let (summary, status) = try SnapshotFile.save(view, to: file)
        guard summary.consistentIndex == raise.lastIndex else {
            throw .backend(SnapshotFile.misread(file))
        }
        return status
    }
}
