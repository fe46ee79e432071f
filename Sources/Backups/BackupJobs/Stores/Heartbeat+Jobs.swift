import Adapters
import Backup
import ClusterAPI
import ClusterModel
import Controller
import ProcessesAndFiles

extension Heartbeat {
    /// A heartbeat from a job other than the delta log's. A cluster without a delta log promises no
    /// next heartbeat.
    init(_ state: State, of record: ClusterRecord, saved: Int64) {
        let isUnlogged =
            [.saved, .starting].contains(state) && !record.accepted.spec.backup.continuous.isEnabled
        let now = host.clocks.wallNow()
        self.init(isUnlogged ? .unlogged : state, of: record.timeline, saved: saved, at: now)
    }
}

extension ClusterDirectory {
    /// Announces in the stores that a spec change has ended the delta log. An unreachable store
    /// must not delay the next log; its standbys notice the missing heartbeats.
    ///
    /// - Parameter old: The record that the log began with.
    func announceEndOfLog(of old: ClusterRecord, _ fence: Fence) throws(OperatorError) {
        guard let now = try record(), now.timeline == old.timeline else { return }
        let spec = now.accepted.spec.backup
        for store in old.accepted.spec.backup.stores {
            let stays = spec.stores.contains { $0.place == store.place }
            if stays, spec.continuous.isEnabled { continue }
            let timed = store.timed(for: name, in: .primary, timeout: .seconds(3))
            let series = BackupSeries(of: name, in: timed, now: host.clocks.wallNow)
            guard (try? series.admits(fence)) == true else { continue }
            _ = try? series.add(Heartbeat(stays ? .unlogged : .moved, of: old, saved: 0))
        }
    }

    /// Announces the move in the stores that the spec no longer names. Returns the error message if
    /// that fails.
    ///
    /// - Parameter path: A copy of the record from when those stores were last written.
    func announceMove(since path: String, to record: ClusterRecord) -> String? {
        let old: ClusterRecord?
        do throws(OperatorError) {
            old = try StateFile.load(ClusterRecord.self, at: path, on: disk)
        } catch {
            return error.description
        }
        guard let old else { return nil }
        let kept = record.accepted.spec.backup.stores.map(\.place)
        var problem: String?
        for store in old.accepted.spec.backup.stores where !kept.contains(store.place) {
            let timed = store.timed(for: name, in: .primary, timeout: .seconds(4))
            let series = BackupSeries(of: name, in: timed, now: host.clocks.wallNow)
            do throws(StoreError) {
                guard let last = try series.heartbeatNumbers(of: old.uid).last else { continue }
                try series.add(Heartbeat(.moved, of: old, saved: 0), after: last)
            } catch {
                problem = "\(error.naming(timed.place)); give its standbys the new store"
            }
        }
        return problem
    }

    /// Like `announceEndOfLog`, for a cluster without a delta log. The standbys of an unreachable
    /// store notice its overdue backups.
    func announceMoveOfBackups(_ record: ClusterRecord) throws(OperatorError) {
        if record.accepted.spec.backup.continuous.isEnabled { return }
        let path = backups.path + "/record.json"
        _ = announceMove(since: path, to: record)
        try StateFile.save(record, at: path, on: disk)
    }
}
