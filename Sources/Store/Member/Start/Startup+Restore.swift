package import DiskIO
package import EtcdProto
package import Keyspace
package import Raft
import Storage

// Founds a new cluster from a snapshot (`snapshot restore`).
extension Startup {
    /// The changes that a restore makes to the snapshot's data.
    package struct RestoreRewrites: Hashable, Sendable {
        /// The amount added to the revision, to put it above any that the old cluster's clients
        /// saw.
        package var bumpRevision: Int64 = 0
        /// Marks all revisions up to the bumped one as compacted, so that old watches fail visibly.
        package var marksCompacted = false
        /// Starts the Raft log at the raised revision, which is above the old cluster's indexes.
        /// Upstream etcd refuses a simple token only once it has applied the index in the token.
        /// Until then the client's calls hang, and it does not log in again.
        package var raisesIndex = false
        /// Deletes all leases and their keys. Requires a `bumpRevision` of at least 2.
        package var revokesLeases = false
        /// Gives every lease the longest TTL.
        package var extendsLeases = false
        /// Disables authentication, but keeps users and roles.
        package var disablesAuth = false
        /// Deletes all users and roles, and disables authentication.
        package var clearsAuth = false
        package var deletedUsers: [String] = []
        package var deletedRoles: [String] = []
        package var confinedUsers: [ConfinedUser] = []
        /// Created or updated after `clearsAuth`. Authentication is enabled unless this is empty.
        package var rootUsers: [RootUser] = []

        package init() {}
    }

    package struct RootUser: Hashable, Sendable {
        let name: String
        let passwordHash: [UInt8]

        package init(name: String, passwordHash: [UInt8]) {
            self.name = name
            self.passwordHash = passwordHash
        }
    }

    /// See `AuthStore.confineUser`.
    package struct ConfinedUser: Hashable, Sendable {
        let name: String
        let role: String
        let permissions: [AuthpbPermission]
        package var passwordHash: [UInt8]?
        /// Skips the user if it has the root role but not `role`.
        package var sparesAdministrator = false

        package init(name: String, role: String, permissions: [AuthpbPermission]) {
            (self.name, self.role, self.permissions) = (name, role, permissions)
        }
    }

    /// Rewrites the rows loaded from a snapshot as the initial state of a new cluster. Every
    /// founding member must be restored from the same file with the same arguments.
    ///
    /// Drops the old cluster's members, removed IDs, alarms and version. Keeps leases and users by
    /// default. After a crash before `createRestoredLog`, the directory must be discarded.
    package static func restore(
        _ backend: any Backend,
        loaded summary: SnapshotSummary,
        as cluster: InitialCluster,
        rewriting: RestoreRewrites
    ) throws(StartError) {
        var batch = WriteBatch(number: 1)
        if rewriting.bumpRevision > 0 {
            let raised = try raise(summary, by: rewriting.bumpRevision)
            if rewriting.revokesLeases {
                batch.records = try leaseTombstones(in: backend, before: raised.revision.main)
                for row in try rows(of: .lease, in: backend) { batch.write(.lease, row.key, nil) }
            }
            batch.records.append(WriteBatch.Record(key: raised, value: []))
            if rewriting.marksCompacted {
                let mark = RecordKey(Revision(main: raised.revision.main)).bytes
                batch.write(.meta, MetaKey.scheduledCompaction, mark)
            }
        }
        for row in rewriting.extendsLeases ? try rows(of: .lease, in: backend) : [] {
            guard let id = Lease(row: row.value)?.id else { continue }
            batch.write(.lease, row.key, Lease(id: id, grantedTTL: LeaseSettings.maximumTTL).row)
        }
        for bucket in [Bucket.members, .membersRemoved, .cluster, .alarm] {
            for row in try rows(of: bucket, in: backend) { batch.write(bucket, row.key, nil) }
        }
        // The same flag that `etcdctl auth disable` writes.
        if rewriting.disablesAuth { batch.write(.auth, AuthStore.enabledKey, [0]) }
        batch.writes += try authWrites(rewriting, in: backend)
        let membership = Membership(members: cluster.members)
        for write in membership.writesForFounding() {
            batch.write(write.bucket, write.key, write.value)
        }
        let state = restoredState(of: cluster, summary, rewriting)
        batch.write(.meta, MetaKey.consistentIndex, state.commit.rawValue.bigEndianBytes)
        batch.write(.meta, MetaKey.term, state.term.rawValue.bigEndianBytes)
        do {
            try backend.commit(batch)
            try backend.renewReader()
        } catch {
            throw .backend(error)
        }
    }

    /// The Raft state that restored members start with.
    package static func restoredState(
        of cluster: InitialCluster,
        _ summary: SnapshotSummary,
        _ rewriting: RestoreRewrites
    ) -> HardState {
        var state = cluster.bootstrapState
        guard rewriting.raisesIndex else { return state }
        let raised = UInt64(clamping: summary.revision) + UInt64(clamping: rewriting.bumpRevision)
        state.commit = max(state.commit, LogIndex(rawValue: raised))
        return state
    }

    /// Writes the WAL that goes with a restored backend. Durable when it returns.
    ///
    /// With a raised index, it is the WAL of a follower that has received a snapshot.
    package static func createRestoredLog(
        for member: MemberID,
        of cluster: InitialCluster,
        at state: HardState,
        on disk: any Disk,
        in directory: String
    ) throws(StartError) {
        let membership = Membership(members: cluster.members)
        do throws(WALError) {
            let wal = try WAL.create(
                on: disk,
                directory: directory,
                metadata: metadata(member, cluster.clusterID)
            )
            defer { wal.close() }
            try wal.append(cluster.bootstrapEntries, hardState: cluster.bootstrapState)
            try wal.save(
                WAL.Marker(index: state.commit, term: state.term, confState: membership.confState)
            )
            guard state != cluster.bootstrapState else { return }
            try wal.append([], hardState: state)
            try wal.sync()
        } catch {
            throw .log(error)
        }
    }

    /// The key of the empty row that bumps the revision. As in etcd, it is the last row's key with
    /// the main revision raised.
    private static func raise(
        _ summary: SnapshotSummary,
        by amount: Int64
    ) throws(StartError) -> RecordKey {
        let (main, overflow) = summary.revision.addingReportingOverflow(amount)
        guard !overflow else {
            throw .badRecord(
                bucket: Bucket.key.rawValue,
                key: "\(summary.revision)",
                reason: "bumping the revision by \(amount) would overflow"
            )
        }
        return RecordKey(
            Revision(main: main, sub: summary.lastRow?.revision.sub ?? 0),
            isTombstone: summary.lastRow?.isTombstone ?? false
        )
    }

    private static func leaseTombstones(
        in backend: any Backend,
        before revision: Int64
    ) throws(StartError) -> [WriteBatch.Record] {
        do throws(BackendError) {
            let view = try backend.openView()
            defer { view.close() }
            return try LeasesRevokedView.tombstones(in: view, before: revision)
        } catch {
            throw .backend(error)
        }
    }

    private static func authWrites(
        _ rewriting: RestoreRewrites,
        in backend: any Backend
    ) throws(StartError) -> [WriteBatch.Write] {
        guard
            rewriting.clearsAuth || !rewriting.rootUsers.isEmpty || !rewriting.deletedUsers.isEmpty
                || !rewriting.deletedRoles.isEmpty || !rewriting.confinedUsers.isEmpty
        else { return [] }
        var found: [Bucket: AuthStore.Rows] = [:]
        for bucket in AuthStore.buckets { found[bucket] = try rows(of: bucket, in: backend) }
        var auth: AuthStore
        do throws(KeyspaceError) {
            auth = try AuthStore(rows: found)
        } catch {
            throw .keyspace(error)
        }
        if rewriting.clearsAuth { auth.clear() }
        for name in rewriting.deletedUsers { auth.removeUser(name) }
        for name in rewriting.deletedRoles { auth.removeRole(name) }
        for user in rewriting.confinedUsers {
            let roles = auth.user(user.name)?.roles ?? []
            let isAdministrator = roles.contains(AuthStore.root) && !roles.contains(user.role)
            if isAdministrator, user.sparesAdministrator { continue }
            auth.confineUser(
                user.name,
                toRole: user.role,
                with: user.permissions,
                passwordHash: user.passwordHash
            )
        }
        for user in rewriting.rootUsers {
            auth.setRootUser(user.name, passwordHash: user.passwordHash)
        }
        return auth.takeWrites()
    }

    private static func rows(
        of bucket: Bucket,
        in backend: any Backend
    ) throws(StartError) -> [(key: [UInt8], value: [UInt8])] {
        var rows: [(key: [UInt8], value: [UInt8])] = []
        do throws(BackendError) {
            try backend.scan(bucket, from: []) { key, value in
                rows.append((key: [UInt8](copying: key), value: [UInt8](copying: value)))
                return true
            }
        } catch {
            throw .backend(error)
        }
        return rows
    }
}

extension WriteBatch {
    mutating func write(_ bucket: Bucket, _ key: [UInt8], _ value: [UInt8]?) {
        writes.append(Write(bucket: bucket, key: key, value: value))
    }
}
