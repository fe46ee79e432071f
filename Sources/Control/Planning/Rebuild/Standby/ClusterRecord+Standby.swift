package import ClusterAPI

extension ClusterRecord {
    /// The ID under which a standby's promotion is listed among the restores.
    package static let promotionID = "promotion"

    /// Recorded before the member's data is built, so that the data is known to be the standby's.
    package mutating func beginPromotion(
        from point: StandbyPoint,
        asked: Timestamp,
        caveat: String?,
        at now: Timestamp
    ) {
        var entry = RestoreRecord(
            id: Self.promotionID,
            begun: now,
            source: "the standby data of \(point.source), saved at \(point.time)"
                + (caveat.map { " (\($0))" } ?? ""),
            revision: point.revision
        )
        entry.asked = asked
        entry.asOf = point.backupTime
        restores = nil
        if let inheritance { inherit(inheritance, at: now) }
        restores = (restores ?? []).filter { $0.id != entry.id } + [entry]
        ownUsers = []
        // The source may still write backups under this name. They must never replace this data.
        if point.source == "\(cluster)" {
            predecessors = Set((predecessors ?? []) + [point.uid]).sorted()
        }
        beginTimeline(promoting: point, at: now)
    }

    /// What a promotion adds to the revision of the standby's data (safety rule 28, no revision
    /// twice). The source's clients may have seen a restore that the data does not reflect.
    package func promotionBump(from point: StandbyPoint) -> Int64 {
        let missed = max(0, (inheritance?.revision ?? 0) - point.revision)
        return missed + Recovery.leap(from: point.revision + missed)
    }

    /// Why a standby cannot be restored, and what to do instead; nil for any other cluster.
    package var obstacleToRestore: String? {
        guard isStandby else { return nil }
        return "\(cluster) is a standby; restore its source, or promote it first"
    }

    /// Makes a standby a cluster of one member that has data.
    package mutating func finishPromotion() {
        guard var entry = restores?.last else { return }
        entry.isDone = true
        var earlier = Array((restores ?? []).dropLast())
        // It may have been copied from the source's spec, and would replace the promoted data.
        if let id = accepted.spec.restore?.id, !hasRestored(id) {
            let source = "nothing, because it was declared before the promotion"
            var skipped = RestoreRecord(id: id, begun: entry.begun, source: source, revision: 0)
            skipped.isDone = true
            earlier.append(skipped)
        }
        restores = earlier + [entry]
        inheritance = nil
        members[0].launched = true
        members[0].hasLog = true
        activity = .serving
    }
}

extension ClusterSpec.Standby {
    /// - Parameter namespace: The standby's own.
    package func source(in namespace: String) -> ClusterName {
        let parts = cluster.split(separator: "/").map(String.init)
        return ClusterName(
            namespace: parts.count == 2 ? parts[0] : namespace,
            name: parts.last ?? ""
        )
    }
}
