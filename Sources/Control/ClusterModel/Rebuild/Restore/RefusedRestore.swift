package import ClusterAPI

/// A restore that was declared for a point in the future, or while members ran below the floor. It
/// never runs, because it would undo writes that were made after the request.
package struct RefusedRestore: Hashable, Sendable, Codable {
    package let id: String
    let time: Timestamp?
    let revision: Int64?
    let refusedAt: Timestamp
    fileprivate var wasBelowFloor: Bool?

    /// How many the record keeps, in case an earlier manifest is applied again.
    static let kept = 16

    init(_ wanted: ClusterSpec.Restore, at now: Timestamp) {
        (id, time, revision, refusedAt) = (wanted.id, wanted.time, wanted.revision, now)
    }

    /// A corrected point is a new request.
    package func covers(_ wanted: ClusterSpec.Restore) -> Bool {
        id == wanted.id && time == wanted.time && revision == wanted.revision
    }

    package var message: String {
        if wasBelowFloor == true {
            return "members ran a release before \(MemberRelease.floor) when it was requested, so "
                + "it will never run; once they are upgraded, set a new spec.restore.id, or remove "
                + "spec.restore"
        }
        let point = time?.description ?? "revision \(revision ?? 0)"
        let hint = time == nil ? "" : " (a time that ends in Z is UTC)"
        return "\(point) was in the future at \(Timestamp(seconds: refusedAt.seconds)), so "
            + "this request will never run; name an earlier point with a new id\(hint), or remove "
            + "spec.restore"
    }
}

extension ClusterSpec.Restore {
    /// Whether it names a future time. The clock of the user's machine may be a little ahead.
    package func isAhead(of now: Timestamp) -> Bool {
        time.map { $0.since(now) >= .seconds(5) } ?? false
    }
}

extension Observation {
    /// Set if `spec.restore` is refused for good, whether or not the record says so yet.
    func refusedRestore(in record: ClusterRecord) -> RefusedRestore? {
        guard let wanted = spec.restore, !record.hasRestored(wanted.id), !record.activity.isStandby
        else { return nil }
        if let known = record.refusedRestores?.first(where: { $0.covers(wanted) }) { return known }
        var refused = RefusedRestore(wanted, at: now.wall)
        if wanted.isAhead(of: now.wall) || namesFutureRevision(wanted, record) { return refused }
        // A crash of the last old member would otherwise set it off.
        refused.wasBelowFloor = true
        return floorViolation == nil ? nil : refused
    }

    /// The store is asked first, because another history there may have the revision.
    private func namesFutureRevision(_ wanted: ClusterSpec.Restore, _ record: ClusterRecord) -> Bool
    {
        guard let revision = wanted.revision, wanted.cluster == nil,
            wanted.timeline == nil || wanted.timeline == record.timelineName,
            fetched(for: wanted)?.failure != nil, VoterSet(self).hasQuorum,
            let current = serving.compactMap(\.probe.revision).max()
        else { return false }
        return revision > max(current, backups?.last?.revision ?? 0, backups?.log?.revision ?? 0)
    }
}
