import Adapters
import Backup
package import ClusterAPI
package import ClusterModel
import Controller
import DiskIO
package import ProcessesAndFiles

extension ClusterDirectory {
    /// The observed state of the backups, and when the next one is due; nil if the spec names no
    /// store.
    package func observedBackups(
        _ spec: ClusterSpec.Backup,
        spread: ScheduleSpread = ScheduleSpread(offset: nil),
        on runtime: RuntimeKind = .machine
    ) -> BackupObservation? {
        guard let place = spec.place else { return nil }
        let memory = backups.memory().forStores(of: spec)
        var seen = BackupObservation(store: place)
        // If the clock was set back, the newest backup does not have the latest time.
        let limit = host.clocks.wallNow().advanced(by: .seconds(300))
        let incarnation = memory.backups.map(\.incarnation).max()
        let ofIncarnation = memory.backups.filter { $0.incarnation == incarnation }
        let ordered = ofIncarnation.inOrder(upTo: limit)
        let last = ordered.last
        seen.lastExtra = ordered.last { $0.isExtra == true }?.time
        if last?.isExtra == true { seen.lastRegular = ordered.last { $0.isExtra != true }?.time }
        seen.last = last.map(BackupObservation.Summary.init)
        seen.last?.generation = ofIncarnation.compactMap(\.generation).max() ?? 0
        seen.requested = memory.requested ?? [:]
        // The next rewind reports a file that cannot be read.
        seen.rewinds = (try? backups.rewinds()).flatMap { $0.isEmpty ? nil : $0 }
        seen.isUnguarded = memory.stores == nil && memory.fence?.isEnforced == false
        seen.stores = memory.stores?.map { store in
            var seen = store.seen
            seen.isUnguarded = store.fence?.isEnforced == false
            return seen
        }
        if let schedule = spec.schedule, let time = seen.lastRegular ?? seen.last?.time {
            let offset = schedule.offsets(defaultZone: spec.timeZone)
            seen.next = spread.next(schedule, after: time, zone: offset)
            seen.afterNext = seen.next.flatMap { spread.next(schedule, after: $0, zone: offset) }
        }
        seen.drill = backups.drill
        if let schedule = spec.drillSchedule, let drill = seen.drill {
            let offset = schedule.offsets(defaultZone: spec.timeZone)
            seen.nextDrill = spread.next(schedule, after: drill.time, zone: offset)
        }
        seen.drilling = backups.drillPlace.underWay()
        seen.tried = memory.tried
        seen.looked = memory.looked
        seen.failures = memory.failures
        seen.problem = memory.problem
        seen.lacksSpace = memory.lacksSpace
        seen.unusable = memory.unusable
        seen.succession = memory.succession
        seen.ledgerVersion = memory.ledgerVersion ?? 0
        seen.claimed = memory.fence?.timelineName
        seen.isReadOnly = spec.isAutomatic ? nil : memory.isReadOnly
        let problems: [Problem] = memory.storeProblems
        let unproven: Set<ProblemKind> = [.unknown, .unreadable]
        let doubtful: Problem? = problems.last { unproven.contains($0.kind) }
        seen.unreadable = doubtful?.description ?? backups.denial
        seen.problems = problems.filter { !unproven.contains($0.kind) }.map { problem in
            problem.message(for: self.name, on: runtime)
        }
        seen.warnings = memory.warnings
        let staged = 2 * (last?.snapshot.size ?? 0)
        let staging = disk.roomWarning(for: staged, in: path, leaving: .backups).map { warning in
            "\(warning); \(SpaceHolders(onDiskOf: path, disk, cluster: self).discarded)"
        }
        seen.roomWarning =
            memory.storeRoomWarning ?? staging.map { "\($0); \(runtime.freeSpace)" }
        seen.room = memory.room
        seen.savedMembers = memory.restorableMembers
        let zones: [String] = [spec.schedule, spec.drillSchedule].map {
            $0?.timeZone ?? spec.timeZone
        }
        seen.unknownZone = zones.first { clock(in: $0) == nil }
        seen.hasUnsaved = backups.hasUnsaved
        seen.stop = backups.stopResult
        seen.underWay = backups.underWay()
        let log = LogDirectory(of: backups)
        seen.answered = memory.answered
        (seen.log, seen.isFollowed) = (log.observation(), log.place.underWay() != nil)
        // The log's writer finds it long before the next store check.
        let isFound =
            seen.isFollowed && seen.log?.failure?.contains(BackupSeries.emptiedWords) == true
        seen.isEmptied = isFound ? true : memory.isEmptied
        seen.count = seen.isEmptied == true ? 0 : memory.backups.count + (memory.olderBackups ?? 0)
        // The count of bytes starts again if the log's state is lost.
        seen.logSinceLast = seen.log?.bytes.map { max(0, $0 - (memory.loggedBytes ?? 0)) }
        seen.divergence = log.divergence
        seen.logLoss = memory.loss
        seen.closedGap = memory.closedGap
        let keys = KeyCheck(memory, of: ofIncarnation, seen.log, hasKeyFile: spec.keyFile != nil)
        seen.missingKey = last.flatMap(keys.missingKey)
        seen.keyWarning = keys.warning
        seen.unencrypted = keys.unencrypted
        // The log starts at the oldest backup that retention has kept. Backups from before a loss
        // in the log, or a missing key, cannot be replayed to the present.
        let start = max(memory.firstLost ?? 0, keys.lastUnreadable)
        let oldest = memory.backups.filter { $0.incarnation == seen.log?.incarnation }
            .filter { $0.revision >= start && keys.canRead($0) }.map(\.revision).min()
        if let log = seen.log { seen.log?.first = max(log.first, oldest ?? start) }
        let first = seen.log?.first ?? 0
        let bases = ofIncarnation.filter { $0.revision >= first && keys.canRead($0) }
        seen.oldest = bases.min { $0.revision < $1.revision }.map(BackupObservation.Summary.init)
        return seen
    }
}
