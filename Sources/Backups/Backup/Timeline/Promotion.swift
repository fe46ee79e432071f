package import ClusterAPI

/// The word that a promoted standby leaves among its source's backups. Its own backups may have
/// another name or store, where the source and its other standbys would never see them.
package struct Promotion: Hashable, Sendable, Codable, CustomStringConvertible {
    /// The promoted cluster, as `namespace/name`.
    package let cluster: String
    /// Its first timeline.
    package let timeline: TimelineID
    /// The timeline that it has its data from.
    package let source: TimelineID

    package init(of cluster: ClusterName, _ timeline: TimelineID, from source: TimelineID) {
        (self.cluster, self.timeline, self.source) = ("\(cluster)", timeline, source)
    }

    package var description: String { "the promoted standby \(cluster) (timeline \(timeline))" }
}

/// A promotion is stored beside the origins as `<timeline>.promoted`. An empty `<timeline>.deleted`
/// withdraws it.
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
        guard let word = names.first(where: { $0.hasSuffix(".promoted") }) else {
            guard let promotion, !isDeleted else { return }
            let name = "\(originsFolder)/\(promotion.timeline).promoted"
            _ = try store.create(name, Self.encode(promotion))
            return
        }
        if let promotion, try decode(Promotion.self, at: word) == nil {
            // A crash has left a part of an earlier attempt.
            try store.remove(word)
            _ = try store.create(word, Self.encode(promotion))
        }
        let marker = word.replacing(".promoted", with: ".deleted")
        guard names.contains(marker) != isDeleted else { return }
        if isDeleted { _ = try store.create(marker, []) } else { try store.remove(marker) }
    }
}
