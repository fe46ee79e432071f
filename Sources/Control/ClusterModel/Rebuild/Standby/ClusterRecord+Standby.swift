package import ClusterAPI

extension ClusterRecord {
    /// The ID under which a standby's promotion is listed among the restores.
    package static let promotionID = "promotion"

    /// Recorded before the member's data is built, so that the data is known to be the standby's.
    package mutating func beginPromotion(
        from point: StandbyPoint,
        asked: Timestamp,
        _ report: PromotionReport,
        at now: Timestamp
    ) {
        var entry = RestoreRecord(
            id: Self.promotionID,
            begun: now,
            source: "the standby data of \(point.source), saved at \(point.time)"
                + " (\(report.text(for: point.revision)))",
            revision: point.revision
        )
        entry.asked = asked
        entry.asOf = point.hasOldUsers || point.authRevision == nil ? point.backupTime : point.time
        advance(.beginPromotion)
        restores = nil
        if let inheritance { inherit(inheritance, at: now) }
        restores = (restores ?? []).filter { $0.id != entry.id } + [entry]
        (ownUsers, defaults.ownsAllUsers, ledger) = ([], false, nil)
        inherit(inheritance?.ledger)
        inherit(inheritance?.users.map(UserLedger.init(names:)))
        // The source may still write backups under this name. They must never replace this data.
        if point.source == "\(cluster)" {
            predecessors = Set((predecessors ?? []) + [point.uid]).sorted()
        }
        beginTimeline(promoting: point, isLossless: report.isLossless, at: now)
    }

    /// What a promotion adds to the revision of the standby's data (safety rule 28, no revision
    /// twice). The source's clients may have seen a restore that the data does not reflect.
    package func promotionBump(from point: StandbyPoint) -> Int64 {
        let missed = max(0, (inheritance?.revision ?? 0) - point.revision)
        return missed + Recovery.leap(from: point.revision + missed)
    }

    /// Why a standby cannot be restored, and what to do instead; nil for any other cluster.
    package var obstacleToRestore: String? {
        if isExternal {
            return "\(cluster) is an external etcd; restore some keys with --only-prefix, or all "
                + "of them with `backup export` and etcdutl"
        }
        guard activity.isStandby else { return nil }
        return "\(cluster) is a standby; restore its source, or promote it first"
    }

    /// The standby's record with its copies as members, which changes all IDs.
    package var withCopies: ClusterRecord {
        guard activity.isStandby, let ordinals = activity.reservedSeed?.ordinals else {
            return self
        }
        let first = members[0]
        let slots = slots(forSeeds: [first.name] + seedNames, like: first)
        let urls = slots.map { $0.peerURL(tls: first.hasPeerTLS) }
        let identity = ExpectedIdentity(peerURLs: urls, token: token)
        var all = self
        all.clusterID = identity.clusterID
        all.members[0].id = identity.memberIDs[0]
        for (index, name) in seedNames.enumerated() {
            let copy = Member(
                name: name,
                ordinal: ordinals[index],
                slot: slots[index + 1],
                id: identity.memberIDs[index + 1],
                disk: all.nextDisk(of: applied.spec),
                peerTLS: first.hasPeerTLS
            )
            all.members.append(copy)
        }
        if let launch = first.launch { all.configureMembers(like: launch) }
        return all
    }

    /// Makes a standby a cluster whose members have data.
    package mutating func finishPromotion() {
        guard var entry = restores?.last else { return }
        self = withCopies
        entry.isDone = true
        var earlier = Array((restores ?? []).dropLast())
        // `spec.restore` may have been copied from the source's spec, and would replace the
        // promoted data.
        if let id = accepted.spec.restore?.id, !hasRestored(id) {
            let source = "nothing, because it was declared before the promotion"
            var skipped = RestoreRecord(id: id, begun: entry.begun, source: source, revision: 0)
            skipped.isDone = true
            earlier.append(skipped)
        }
        restores = earlier + [entry]
        inheritance = nil
        for index in members.indices {
            members[index].launched = true
            members[index].hasLog = true
        }
        advance(.finishPromotion)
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
