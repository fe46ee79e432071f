import Adapters
import BackupJobs
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles
import Synchronization

extension DirectoryReplacedData {
    /// Separate from a recovery's work directory, because another restore may begin meanwhile.
    private var savingDirectory: String { directory.path + "/saving" }

    func unsavedData() async -> UnsavedData? {
        // On an error, the next observation tries again.
        guard let restore = (try? directory.restoresAwaitingSafetyBackup())?.first else {
            return nil
        }
        return volumes.failedSaves.withLock { $0[restore] } ?? UnsavedData(restore: restore)
    }

    func saveData(
        replacedBy restore: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> (member: String, revision: Int64)? {
        do throws(OperatorError) {

            var saved: (member: String, revision: Int64)?
            if let pending = try directory.pendingSafetyBackup(of: restore) {
                saved = try await save(pending, in: record)
                if saved == nil { return nil }
            }
            try clearSavingDirectory()
            try directory.removePendingSafetyBackup(of: restore)
            return saved
        } catch {
            countFailure(error, of: restore)
            throw error
        }
    }

    func skipData(replacedBy restore: String) async throws(OperatorError) {
        do throws(OperatorError) {
            try clearSavingDirectory()
            let members = try directory.pendingSafetyBackup(of: restore)?.sources.members ?? []
            // An undo then prefers another member's directory to the one that failed.
            let ends = (try? walEnds(of: members)) ?? [:]
            for member in DeferredSafetyBackup.rank(members, by: ends) {
                guard let place = try usableTrash(of: member) else { continue }
                try markUnreadable(place, because: "the snapshot failed repeatedly")
                break
            }
            try directory.removePendingSafetyBackup(of: restore)
        } catch {
            countFailure(error, of: restore)
            throw error
        }
    }

    /// Nothing to do: no member is kept, since the trash can be read without one.
    func retire(_ released: ReplacedCluster, in record: ClusterRecord) async {}

    private func countFailure(_ error: OperatorError, of restore: String) {
        let failure = Recovery.Failure(message: error.what, isDamage: error.code == .damaged)
        let count = error.code == .process ? 1 : 0
        let now = clocks.monotonicNow()
        volumes.failedSaves.withLock { saves in
            var unsaved = saves[restore] ?? UnsavedData(restore: restore)
            unsaved.failures += count
            unsaved.lastFailure = failure
            unsaved.failedAt = now
            saves[restore] = unsaved
        }
    }

    /// Throws `.damaged` if none of the members has usable data. Returns nil if a stop of the
    /// cluster has ended the temporary member. That is no failure, and the next start tries again.
    private func save(
        _ pending: PendingSafetyBackup,
        in record: ClusterRecord
    ) async throws(OperatorError) -> (member: String, revision: Int64)? {
        // The trash of an unmounted disk looks empty.
        if let problem = directory.sentinelProblem(record.uid) {
            throw OperatorError(.state, problem, at: directory.trash)
        }
        var etcd: String?
        if let launch = pending.sources.launch, !launch.isEmbedded {
            etcd = try programs.path(of: launch, in: record)
        }
        let ends = try walEnds(of: pending.sources.members)
        let ranked = DeferredSafetyBackup.rank(pending.sources.members, by: ends)
        let wasStopped = Mutex(false)
        let isStopped: @Sendable () -> Bool = { [directory] in
            // A reconcile reports a record that cannot be read.
            let isMeantToStop = (try? directory.record())?.isMeantToStop == true
            return wasStopped.withLock { wasStopped in
                wasStopped = wasStopped || isMeantToStop
                return wasStopped
            }
        }
        for (index, member) in ranked.enumerated() {
            guard let place = try usableTrash(of: member) else { continue }
            let data = place + "/data"
            try clearSavingDirectory()
            try checkUnused(trash: place)
            try checkSpace(forCopies: 2, of: data)
            let snapshot: Recovery.SourceSnapshot
            do throws(OperatorError) {
                snapshot = try await salvage(
                    data,
                    of: member,
                    etcd: etcd,
                    in: savingDirectory,
                    until: isStopped
                )
            } catch {
                if wasStopped.withLock({ $0 }) { return nil }
                guard error.code == .damaged else { throw error }
                try markUnreadable(place, because: error.what)
                continue
            }
            let behind = ranked[(index + 1)...].filter { ends[$0] != nil }
            try directory.complete(pending, with: snapshot, of: member, covering: behind)
            return (member, snapshot.revision)
        }
        let members = pending.sources.members.joined(separator: ", ")
        throw OperatorError(
            .damaged,
            "the data of \(members) is damaged or was deleted",
            at: directory.trash
        )
    }

    /// Leaves out the members whose data is damaged or gone.
    private func walEnds(of members: [String]) throws(OperatorError) -> [String: WALEnd] {
        var ends: [String: WALEnd] = [:]
        for member in members {
            guard let place = try usableTrash(of: member) else { continue }
            do throws(OperatorError) {
                ends[member] = try walEnd(in: place + "/data")
            } catch {
                guard error.code == .damaged else { throw error }
            }
        }
        return ends
    }

    private func clearSavingDirectory() throws(OperatorError) {
        if try clear(savingDirectory) { return }
        let what = "a process from the previous attempt has not exited yet"
        throw OperatorError(.state, what, at: savingDirectory)
    }

    /// A member's directory in the trash; nil if its data was deleted or is marked as damaged.
    private func usableTrash(of member: String) throws(OperatorError) -> String? {
        let names = try directory.trashNames()
        guard let name = names.last(where: { ClusterDirectory.member(inTrash: $0) == member })
        else { return nil }
        let place = "\(directory.trash)/\(name)"
        let disk = directory.disk
        let isUsable: Bool = try onDisk { () throws(DiskError) in
            guard try disk.status(place) != nil else {
                let reason = "dangling link; mount the disk that it points to, or remove the link"
                throw DiskError(.notFound, "read", place, reason: reason)
            }
            if try disk.status(place + "/damaged") != nil { return false }
            return try disk.status(place + "/data/member/wal") != nil
        }
        return isUsable ? place : nil
    }

    /// The claim is not held, because an undo may need it.
    private func checkUnused(trash place: String) throws(OperatorError) {
        do throws(OperatorError) {
            try DataClaim(data: place + "/data", on: directory.disk).release()
        } catch {
            guard error.code != .foreign, isOnOwnDisk(place) else { throw error }
        }
    }

    private func markUnreadable(_ place: String, because reason: String) throws(OperatorError) {
        let text = "cannot snapshot its data: \(reason)\n"
        do throws(DiskError) {
            try directory.disk.replace(place + "/damaged", with: Array(text.utf8))
        } catch {
            guard isOnOwnDisk(place) else { throw OperatorError(state: error) }
        }
    }

    /// Whether the data is on a separate disk. That disk may have become read-only, which must not
    /// prevent the safety backup.
    private func isOnOwnDisk(_ place: String) -> Bool {
        let target: String? = try? directory.disk.target(of: place)
        return target != nil
    }
}
