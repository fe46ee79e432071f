import Backup
import ClusterAPI
import Controller
import EtcdProto

/// The users and roles of a `RestorePlan`.
struct PastUsers {
    private let choice: UsersChoice
    /// The users and roles that replace the backup's.
    private(set) var replacement: Delta?
    /// Why the backup's users and roles are used, although the delta log has others.
    private(set) var problem: String?
    /// The store has refused to return the others, which may be intact.
    private(set) var isDenied = false

    /// A time shortly before the users and roles became those of `replacement`.
    var time: Timestamp? { replacement == nil ? nil : choice.object?.time }

    init(at point: UsersChoice.Point, from listed: ListedBackup) throws(OperatorError) {
        let (base, contents, series) = (listed.backup, listed.contents, listed.store.series)
        choice = UsersChoice(at: point, from: base, in: contents)
        guard let object = choice.object else { return }
        let ring = try listed.store.spec.keyRing()
        do throws(StoreError) {
            replacement = try series.read(object, ring)
        } catch {
            if error.kind == .unavailable { throw OperatorError(store: error) }
            problem = "the users and roles are those of backup \(base.name): \(error)"
            isDenied = error.kind == .denied
        }
    }

    /// Refuses a point whose users and roles are not saved (safety rule 25).
    ///
    /// - Parameter segment: The segment that contains the point; nil if the backup does.
    func check(against segment: DeltaObject?, _ store: KeyedSeries) throws(OperatorError) {
        let series = store.series
        let found: String? = if let problem { problem } else { try change(shownBy: segment, store) }
        guard let why = found else { return }
        throw OperatorError(
            .refused,
            "\(series.cluster) would be restored with outdated users or roles: \(why)",
            at: series.place,
            remedy: "restore a full backup, or accept the old users and roles with `restore "
                + "--allow-old-users` (spec.restore.allowOldUsers)"
        )
    }

    private func change(shownBy segment: DeltaObject?, _ store: KeyedSeries) throws(OperatorError)
        -> String?
    {
        guard !choice.isConfirmed, let segment, let known = choice.authRevision else { return nil }
        let delta = try store.delta(segment)
        guard delta.authRevision > known else { return nil }
        let were = delta.authRevision < .max ? "were" : "may have been"
        return "they \(were) changed by revision \(segment.last), and the store lacks that change"
    }
}
