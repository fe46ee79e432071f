package import ClusterAPI

/// How a cluster relates to the others with its name, by the choice that a new site would make.
package struct Standing: Hashable, Sendable {
    /// Describes the cluster that has replaced this one, unless that one is deleted.
    package var replacement: String?
    /// The replacement is a timeline of this same cluster, which its record lacks.
    package var isForgotten = false
    /// Why a new cluster would not get this one's data; nil if there is a `replacement`.
    package var conflict: String?
    /// Another cluster has replaced this one, whether or not it still exists. The store takes this
    /// one for lost until it writes a heartbeat.
    package var mustShowLife = false
}

/// What the cluster with the `current` timeline concludes from a listing, and adds to it.
extension BackupSeries.Contents {
    package var standing: Standing {
        let timelines = timelines
        let all = Branch.all(in: timelines)
        var standing = Standing()
        let own = all.first(where: \.tip.isCurrent)
        var deleted: Timeline?
        if let own {
            let later = all.filter { $0.hasReplaced(own) }.map(\.tip)
            standing.mustShowLife = !later.isEmpty || !own.tip.successors.isEmpty
            let living =
                later.last { !$0.isDeleted }.map { "timeline \($0)" }
                ?? own.tip.successors.last { !$0.isDeleted }?.description
            if let living {
                standing.replacement = "\(living) has replaced \(own.tip.id)"
                return standing
            }
            if let forgotten = all.last(where: own.hasForgotten) {
                let text =
                    "the store has timeline \(forgotten.tip) of this cluster, which its record "
                    + "lacks: \(thisRuntime.site) was reverted to an earlier state, or copied"
                return Standing(replacement: text, isForgotten: true)
            }
            deleted = later.last
        }
        let choice = TimelineChoice(.name, among: timelines)
        standing.conflict = choice.conflict
        if let deleted, let current, let latest = choice.timeline, latest.id.uid != current.uid {
            standing.conflict = "timeline \(deleted) has replaced \(current)"
        }
        return standing
    }

    /// The takeover that a user has asked for; nil if there is nothing to replace.
    package var takeover: Takeover? { takeover(including: nil) }

    /// Like `takeover`, and also over a promoted timeline that this listing may lack.
    package func takeover(including promoted: TimelineID?) -> Takeover? {
        guard let current else { return nil }
        var replaced = ends(besides: current)
        if let promoted, !replaced.contains(where: { $0.timeline.uid == promoted.uid }) {
            replaced.append(TimelineEnd(promoted, revision: 0))
        }
        return takeover(of: replaced)
    }

    /// The takeover that goes with the first announcement of the `current` timeline, for the
    /// clusters whose ends its origin could not record.
    ///
    /// - Parameter ignoresBackups: `spec.healing.dataLoss.policy` is `Never`.
    package func firstTakeover(ignoresBackups: Bool) -> Takeover? {
        let all = Branch.all(in: timelines)
        guard let own = all.first(where: \.tip.isCurrent), let origin = own.tip.origin else {
            return nil
        }
        let others = all.filter { $0.uid != own.uid && !$0.supersedes(own) }
        let unordered = others.filter { !own.supersedes($0) }
        // The record has only the UIDs of the clusters that were deleted on its machine.
        let recorded = (origin.replacedAt ?? []).map(\.timeline.uid) + origin.ancestors.map(\.uid)
        var replaced = others.filter { own.supersedes($0) && !recorded.contains($0.uid) }
        switch origin.cause {
        case .promotion:
            // The standby has read only its source's store, so no user has chosen it over these.
            if unordered.allSatisfy(\.tip.isDeleted) { replaced += unordered }
        case .empty: if ignoresBackups { replaced += unordered }
        case .restore, .clone: if own.timelines.count > 1 { return nil }
        case .recovery, .external: return nil
        }
        return takeover(of: replaced.map(\.tip.end))
    }

    private func takeover(of ends: [TimelineEnd]) -> Takeover? {
        guard let current, !ends.isEmpty else { return nil }
        let number = (notes.takeovers.map(\.number).max() ?? 0) + 1
        return Takeover(by: current, number: number, replaces: ends)
    }
}

extension Branch {
    /// Whether a recorded decision has put this branch in the other's place.
    fileprivate func hasReplaced(_ other: Branch) -> Bool {
        // Until its first backup, an external timeline may still join this one's history.
        if last.historyNumber > 0, other.tip.isExternal,
            other.tip.backups.isEmpty || other.tip.sharesHistory(with: last)
        {
            return false
        }
        // Backup times from a release without origins do not count as a decision.
        return supersedes(other) && (tip.origin != nil || !tip.takeovers.isEmpty)
    }

    fileprivate func hasForgotten(_ other: Branch) -> Bool {
        other.uid == uid && !contains(other.tip.id) && !supersedes(other)
    }
}
