/// What a recovery from a lost majority, or a restore after a total loss, is known to have lost.
package struct DataLossStatus: Hashable, Sendable, Codable {
    /// The number of the timeline that started with the recovered data.
    package var incarnation: Int
    /// When that timeline replaced the previous one.
    package var time: Timestamp
    /// The surviving member or the backup that the data came from.
    package var source: String
    /// A lower bound: the operator only samples the revision.
    package var highestRevision: Int64
    package var highestRevisionTime: Timestamp?
    /// The revision of the recovered data, before the revision bump.
    package var recoveredRevision: Int64
    /// The recovered data has every write that was acknowledged before this time.
    package var recoveredTime: Timestamp?
    /// From `recoveredTime` to `highestRevisionTime`; nil unless both are known.
    package var seconds: Int64?
    /// Nil if the leases were kept, or not counted.
    package var revokedLeases: Int64?

    package init(
        incarnation: Int,
        time: Timestamp,
        source: String,
        highest: (revision: Int64, time: Timestamp?),
        recovered: (revision: Int64, time: Timestamp?)
    ) {
        self.incarnation = incarnation
        self.time = time
        self.source = source
        recoveredRevision = recovered.revision
        recoveredTime = recovered.time
        highestRevision = max(highest.revision, recovered.revision)
        guard highest.revision > recovered.revision else { return }
        highestRevisionTime = highest.time
        if let start = recovered.time, let end = highest.time, start <= end {
            seconds = end.seconds - start.seconds
        }
    }

    /// A lower bound, like `highestRevision`.
    package var lostRevisions: Int64 { highestRevision - recoveredRevision }

    /// The event message.
    package var summary: String {
        var text = "recovered revision \(recoveredRevision) (source: \(source))"
        if let recoveredTime {
            text += ", complete up to \(Timestamp(seconds: recoveredTime.seconds))"
        }
        if let revokedLeases, revokedLeases > 0 { text += "; leases revoked: \(revokedLeases)" }
        guard lostRevisions > 0 else {
            return "\(text); no higher revision was observed, but any later writes are lost"
        }
        text += "; the cluster had reached at least revision \(highestRevision)"
        if let highestRevisionTime {
            text += " by \(Timestamp(seconds: highestRevisionTime.seconds))"
        }
        if let seconds { text += " (\(seconds)s later)" }
        let lost = lostRevisions == 1 ? "1 revision is" : "\(lostRevisions) revisions are"
        return "\(text), so at least \(lost) lost"
    }

    static let fields: [StatusField] = [
        .integer("incarnation", "Incarnation that started with the recovered data."),
        .time("time", "Time of the recovery."),
        .text("source", "Surviving member or backup that the data came from."),
        .integer("highestRevision", "The cluster had reached at least this revision."),
        .time("highestRevisionTime", "Time at which the highest revision was observed."),
        .integer("recoveredRevision", "Revision that was recovered, before it was bumped."),
        .time("recoveredTime", "The recovered data has every write before this time."),
        .integer("revokedLeases", "Number of leases that were revoked. Unset if they were kept."),
        .integer("seconds", "Seconds from recoveredTime to highestRevisionTime."),
    ]
}
