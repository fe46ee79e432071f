import ClusterAPI

/// A standby's progress, derived from the last step on its data and the last fetch from its source.
package final class StandbyView {
    /// How often the source's store is read.
    static let interval = Duration.seconds(5)
    /// A standby that has not caught up with the store for this long is not ready.
    private static let maxSyncAge = Duration.seconds(300)
    private static let checkInterval = Duration.seconds(3600)
    /// How long a promotion waits for a store that does not respond.
    private static let storeTimeout = Duration.seconds(30)

    private let seen: Observation
    package let source: String

    /// Nil unless the cluster is a standby.
    package init?(_ seen: Observation) {
        guard case .read(let record) = seen.record, record.activity.isStandby,
            let standby = seen.spec.standby
        else { return nil }
        self.seen = seen
        source = "\(standby.source(in: record.namespace))"
    }

    private var now: Timestamp { seen.now.wall }

    /// Also true if the clock was set back, so that nothing waits for it to catch up.
    private func hasPassed(_ delay: Duration, since time: Timestamp) -> Bool {
        now < time || now.since(time) >= delay
    }

    /// Nil if the volume has no data of this source, or has not been checked.
    var point: StandbyPoint? { seen.staged?.point.flatMap { $0.source == source ? $0 : nil } }

    /// The last fetch, unless the data has changed since it was requested.
    private var result: PreparedRestore? {
        guard let order = seen.prepared?.standby?.order, order.stagedAt == seen.staged?.at,
            order.staged == point
        else { return nil }
        return seen.prepared
    }

    /// What has been fetched and not applied.
    package var pending: PreparedRestore? {
        result.flatMap { $0.failure == nil && $0.standby?.point?.source == source ? $0 : nil }
    }

    /// When the standby last had everything in the store; nil if that is unknown.
    var synced: Timestamp? {
        guard let point else { return nil }
        var times: [Timestamp?] = [seen.staged?.synced]
        if let update = seen.prepared?.standby, update.order.staged?.source == point.source,
            update.order.staged?.timeline == point.timeline
        {
            times.append(update.order.synced)
            if update.isComplete, update.point == nil, update.order.staged == point {
                times.append(update.order.asked)
            }
        }
        return times.compactMap(\.self).filter { $0 <= now }.max()
    }

    /// A fetch's result holds only once its file is applied.
    private var sourceState: SourceState? {
        guard let point, let update = seen.prepared?.standby else { return nil }
        if update.point ?? update.order.staged == point { return update.source }
        return update.order.staged == point ? update.order.source : nil
    }

    /// The age of the source's last word that the data has all of; nil if unknown.
    package var lag: Duration? {
        guard let time = sourceState?.behindSince, time <= now else { return nil }
        return now.since(time)
    }

    /// The lag is unknown, or more than the source's stated interval explains.
    package var isBehind: Bool {
        guard let lag, let synced, let sourceState else { return true }
        return sourceState.isOverdue(after: lag) || now.since(synced) > Self.maxSyncAge
    }

    /// Why the store may lack the source's writes. A promotion does not wait for those.
    package var sourceProblem: String? { point == nil ? nil : sourceState?.problem }

    /// The revision at which the source has stopped, while that is news.
    private var freshStop: Int64? { isBehind ? nil : sourceState?.finalRevision }

    /// Why the standby cannot follow its source.
    package var failure: String? {
        let fetch = seen.prepared?.standby == nil ? nil : seen.prepared?.failure
        return seen.backupsBlocker ?? fetch ?? seen.staged?.failure ?? warning
    }

    private var warning: String? { seen.prepared?.standby?.warning }

    private var caveats: [Caveat] {
        let update = seen.prepared?.standby
        let quota = [quotaShortfall].compactMap(\.self).map { Caveat(.overQuota, $0) }
        return (update?.caveats ?? []) + quota
    }

    /// Why a promoted cluster could not serve the data. The standby keeps following regardless.
    package var quotaShortfall: String? {
        point == nil ? nil : seen.spec.quotaShortfall(forDatabaseOf: seen.staged?.size)
    }

    private func backoff(after failures: Int) -> Duration {
        // Retry soon after a permission error, so that the advised chown takes effect.
        let isSoon: Bool = seen.prepared?.problem?.kind.isRetriedSoon ?? false
        let limit: Duration = .seconds(isSoon ? 20 : 300)
        let usual: Duration = min(limit, StandbyView.interval * (1 << min(failures - 1, 6)))
        return seen.promotionAsked == nil ? usual : min(usual, .seconds(failures))
    }

    package var isCheckDue: Bool {
        guard let staged = seen.staged else { return true }
        guard let checked = staged.checked else {
            return hasPassed(backoff(after: max(staged.failures, 1)), since: staged.at)
        }
        let isIdle = seen.fetching == nil && pending == nil && seen.promotionAsked == nil
        return isIdle && hasPassed(StandbyView.checkInterval, since: checked)
    }

    /// The next fetch, if it is due.
    package var dueOrder: StandbyFetchRequest? {
        guard let staged = seen.staged, staged.checked != nil, pending == nil,
            seen.fetching == nil
        else { return nil }
        var order = StandbyFetchRequest(staged: point, stagedAt: staged.at, asked: now)
        order.synced = synced
        order.source = sourceState
        (order.uptime, order.operatorSince) = (seen.now.monotonic.milliseconds, staged.since)
        order.isFinal = seen.promotionAsked != nil
        guard let last = seen.prepared, let update = last.standby,
            // An edit may have corrected the cause of a failure, or asks for the promotion.
            last.generation == seen.generation
        else { return order }
        let delay: Duration =
            if last.failure != nil {
                backoff(after: max(last.failures, 1))
            } else if !order.isFinal && (update.isComplete || update.point == nil) || warning != nil
            {
                StandbyView.interval
            } else {
                .zero
            }
        return hasPassed(delay, since: update.order.asked) ? order : nil
    }

    /// The data has all that the store held when the promotion was asked for.
    private var isCaughtUp: Bool {
        guard let asked = seen.promotionAsked, let synced else { return false }
        return synced >= asked
    }

    /// Why a promotion goes ahead without having caught up: the store may be lost with the source.
    private var reasonNotToWait: String? {
        guard let asked = seen.promotionAsked, pending == nil, seen.staged?.failure == nil,
            now.since(asked) >= StandbyView.storeTimeout,
            hasPassed(StandbyView.storeTimeout, since: seen.staged?.updated ?? asked),
            failure != nil || seen.backupsAbsence != nil
                || seen.fetching == StandbyFetchRequest.listing
        else { return nil }
        return "later changes may be missing: \(failure ?? "the store did not respond")"
    }

    package var mayPromote: Bool { point != nil && (isCaughtUp || reasonNotToWait != nil) }

    /// What a promotion would say of its data now.
    package var promotionReport: PromotionReport {
        var report = PromotionReport()
        (report.lag, report.lastWord) = (lag, sourceState?.lastWord)
        // Only a fetch since the request shows that the source has not started again.
        report.hasFreshStop = isCaughtUp && failure == nil && freshStop != nil
        if !isCaughtUp, let text = reasonNotToWait { report.caveats = [Caveat(.notCaughtUp, text)] }
        if !report.hasFreshStop, let text = sourceProblem {
            report.caveats.append(Caveat(.silentSource, text))
        }
        if point?.hasOldUsers == true {
            report.caveats.append(Caveat(.oldUsers, "the last changes to users are missing"))
        }
        report.caveats += caveats
        return report
    }

    /// A warning that `spec.restore` has no effect; nil if the source has already run that restore.
    var refusedRestore: String? {
        guard case .read(let record) = seen.record, let id = seen.spec.restore?.id,
            record.inheritance?.restores.contains(id) != true, let why = record.obstacleToRestore
        else { return nil }
        return "spec.restore: restore \(id) is refused, and will not run after the promotion "
            + "either: \(why)"
    }

    var status: StandbyStatus {
        var status = StandbyStatus(source: source)
        status.timeline = point?.timeline.description
        let stop = freshStop.map { "the source stopped cleanly at revision \($0)" }
        let notes = [sourceProblem ?? stop].compactMap(\.self) + caveats.map(\.text)
        status.message = failure ?? (notes.isEmpty ? nil : notes.joined(separator: "; "))
        status.backup = point?.backup
        status.revision = point?.revision
        status.time = point?.time
        status.synced = lag == nil ? nil : sourceState?.behindSince
        status.lagSeconds = lag?.components.seconds
        return status
    }
}

extension ClusterView {
    package var isStandby: Bool {
        !record.activity.hasStarted && (spec.standby != nil || record.activity.isStandby)
    }
}
