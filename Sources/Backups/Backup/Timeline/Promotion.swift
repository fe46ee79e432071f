package import ClusterAPI

/// The word that a promoted standby leaves among its source's backups. Its own backups may have
/// another name or store, where the source and its other standbys would never see them.
package struct Promotion: Hashable, Sendable, Codable {
    /// The promoted cluster, as `namespace/name`.
    package let cluster: String
    /// Its first timeline.
    package let timeline: TimelineID
    /// The timeline that it has its data from.
    package let source: TimelineID
    /// `LastWrites.time` of the clean stop that the source reported last when this was stored; nil
    /// if its last heartbeat was no such stop.
    package var stop: Timestamp?

    package init(of cluster: ClusterName, _ timeline: TimelineID, from source: TimelineID) {
        (self.cluster, self.timeline, self.source) = ("\(cluster)", timeline, source)
    }
}

/// A promoted standby, as the cluster that it has replaced sees it.
package struct Successor: Hashable, Sendable, CustomStringConvertible {
    let promotion: Promotion
    package let isDeleted: Bool
    /// The replaced name has shown life since the deletion, so the promotion no longer counts.
    let isOutlived: Bool

    package var cluster: String { promotion.cluster }
    package var timeline: TimelineID { promotion.timeline }

    package var description: String {
        "the promoted standby \(cluster) (timeline \(timeline)\(isDeleted ? ", deleted" : ""))"
    }
}

/// What a store's marker of a promotion needs, to be up to date.
package enum MarkerChange: Hashable, Sendable {
    case promote, reportDeletion, withdrawDeletion

    /// Nil if the marker is up to date.
    ///
    /// - Parameters:
    ///   - isStored: The store has the marker.
    ///   - saysDeleted: It also has the report of a deletion.
    package init?(isStored: Bool, saysDeleted: Bool, isDeleted: Bool) {
        guard isStored ? saysDeleted != isDeleted : !isDeleted else { return nil }
        self = !isStored ? .promote : isDeleted ? .reportDeletion : .withdrawDeletion
    }
}

/// A promotion is stored beside the origins as `<timeline>.promoted`. An empty `<timeline>.deleted`
/// reports that the promoted cluster was deleted.
extension BackupSeries {
    /// Brings the word of a promoted cluster up to date in `store`.
    ///
    /// - Parameter promotion: What to store if there is no word yet; nil for nothing.
    package func leaveWord(
        of uid: String,
        _ promotion: Promotion?,
        isDeleted: Bool
    ) throws(StoreError) {
        let names = try store.list(originsFolder, startingWith: "\(uid)-").map(\.name)
        let word = names.first { $0.hasSuffix(".promoted") }
        if let word, let promotion, try decode(Promotion.self, at: word) == nil {
            // A crash has left a part of an earlier attempt.
            try store.remove(word)
            try create(promotion, as: word)
        }
        let report = word?.replacing(".promoted", with: ".deleted") ?? ""
        let saysDeleted = names.contains(report)
        switch MarkerChange(isStored: word != nil, saysDeleted: saysDeleted, isDeleted: isDeleted) {
        case nil: break
        case .promote:
            guard let promotion else { return }
            try create(promotion, as: "\(originsFolder)/\(promotion.timeline).promoted")
        case .reportDeletion: _ = try store.create(report, [])
        case .withdrawDeletion: try store.remove(report)
        }
    }

    private func create(_ promotion: Promotion, as name: String) throws(StoreError) {
        var marker = promotion
        let uid = promotion.source.uid
        if let number = try heartbeatNumbers(of: uid).last,
            let last = try decode(Heartbeat.self, at: heartbeatName(number, of: uid)),
            last.isFinal, last.timeline == promotion.source
        {
            marker.stop = last.checked?.time
        }
        _ = try store.create(name, Self.encode(marker))
    }

    /// The promotions and takeovers in `store`, from one short listing.
    package func decisions() throws(StoreError) -> TimelineNotes {
        try readNotes(among: try store.list(originsFolder))
    }
}
