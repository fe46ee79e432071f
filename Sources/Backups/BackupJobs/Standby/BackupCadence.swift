import Adapters
import Backup
import ClusterAPI
import Planning

/// When a source that writes no regular heartbeats last saved anything, and how often it should.
struct BackupCadence: Codable {
    /// The name of the newest backup, or of a timeline that has none.
    private let backup: String
    /// `StandbyFetchRequest.uptime` when that backup, or a later segment, was saved.
    var saved: Int64
    /// Milliseconds until the backup after the next is overdue; nil without a schedule.
    private let limit: Int64?

    /// - Parameter known: The result of the last listing.
    init(of timeline: Timeline, for order: StandbyFetchRequest, after known: BackupCadence?) {
        let newest = timeline.backups.last
        backup = newest?.name ?? "the start of timeline \(timeline.id)"
        if let known {
            saved = known.backup == backup ? known.saved : order.now
        } else {
            // If the source's clock is ahead, a wait for the next backup could take days.
            let age = order.asked.since(timeline.lastWrite).milliseconds
            saved = order.now - (newest == nil ? abs(age) : max(0, age))
        }
        // A timeline's first backup is due at once.
        let due: Duration? = if let newest { newest.twoPeriods } else { .zero }
        limit = due.map { ($0 + .seconds(60)).milliseconds }
    }

    func state(for order: StandbyFetchRequest) -> SourceState {
        var state = SourceState()
        guard let limit, order.now - saved > limit else { return state }
        state.behindSince = order.time(at: saved)
        state.problem =
            "the source's backups are overdue since \(backup): it is down, or they do not reach "
            + "this store"
        return state
    }
}

extension Backup {
    /// Two backup periods, by the spec in the manifest. The operator itself tolerates one late
    /// backup.
    fileprivate var twoPeriods: Duration? {
        let spec = resource?["spec"]?["backup"]
        guard case .string(let text) = spec?["schedule"]?.value,
            let schedule = try? Schedule(parsing: text)
        else {
            // The delta log gets a full backup every day.
            return spec?["continuous"]?["enabled"]?.value == .bool(true) ? .seconds(172_800) : nil
        }
        var zone = "UTC"
        if case .string(let name) = spec?["timeZone"]?.value { zone = name }
        let offset = schedule.offsets(defaultZone: zone)
        return schedule.next(after: time, offset: offset)
            .flatMap { schedule.next(after: $0, offset: offset) }?.since(time)
    }
}
