import ClusterAPI

/// Who may write a cluster's backups (safety rule 29).
///
/// Each writer takes the next epoch by making an object that nobody has made before, and stops when
/// it sees a higher one: then another machine has taken over, perhaps from a copy of this one's
/// files.
package struct Fence: Hashable, Sendable, Codable {
    package private(set) var lineage: String
    package private(set) var epoch: Int
    /// The machine and the folder that the writer works in, to know a copy.
    package private(set) var place: String
    /// The store gives the same epoch to two: then only a look at it tells of another.
    package private(set) var isEnforced: Bool

    /// Goes on writing, or begins to.
    ///
    /// - Parameters:
    ///   - known: What the writer knows from before; nil: it has never written.
    ///   - seizes: Somebody says that the other one is gone.
    package static func pass(
        _ known: Fence?,
        lineage: String,
        place: String,
        _ contents: BackupSeries.Contents,
        _ series: BackupSeries,
        seizes: Bool = false
    ) throws(StoreError) -> Fence {
        if !seizes { try known?.check(in: contents, series, place: place) }
        let highest = contents.epochs[lineage] ?? 0
        if let known, known.lineage == lineage, known.place == place {
            // Two may have got this epoch, from a store that cannot refuse it or that was emptied
            // since: the name of the last one is there.
            if known.epoch == highest, try series.holder(of: highest, lineage) == place {
                return known
            }
            guard seizes else {
                guard try series.holder(of: highest, lineage) != place else {
                    throw StoreError(
                        .denied,
                        "a takeover by this operator was interrupted, or a copy of this machine "
                            + "is writing backups of \(series.cluster)",
                        remedy: "if there is no such copy, rerun `etcd-operator backup create "
                            + "\(series.cluster.argument) --take-over`"
                    )
                }
                throw StoreError(
                    .denied,
                    "another operator has taken over the backups of \(series.cluster) "
                        + "(epoch \(highest); this operator has \(known.epoch))",
                    remedy: "stop the other operator, or if it is gone, run "
                        + "`etcd-operator backup create "
                        + "\(series.cluster.argument) --take-over`"
                )
            }
        }
        func take(_ epoch: Int) throws(StoreError) -> Creation {
            try series.store.create(series.epochName(epoch, of: lineage), Array(place.utf8))
        }
        var epoch = highest + 1
        var creation = try take(epoch)
        while creation == .refused {
            guard try series.holder(of: epoch, lineage) != nil else {
                let name = series.epochName(epoch, of: lineage)
                throw StoreError(.other, "cannot create or read \(series.store.place)/\(name)")
            }
            epoch += 1
            creation = try take(epoch)
        }
        // Some stores ignore that they were asked to refuse.
        let isEnforced = creation == .made ? try take(epoch) == .refused : false
        return Fence(lineage: lineage, epoch: epoch, place: place, isEnforced: isEnforced)
    }

    /// Looks for what was written from this place among what the store has.
    ///
    /// - Throws: `.misconfigured` where it is not there.
    package func check(
        in contents: BackupSeries.Contents,
        _ series: BackupSeries,
        place: String
    ) throws(StoreError) {
        guard place == self.place, contents.epochs[lineage] ?? 0 < epoch else { return }
        throw series.emptied()
    }
}

extension BackupSeries {
    /// Asks the store whether a writer may go on: hours may have passed since it began.
    ///
    /// - Returns: False: another operator has taken over.
    /// - Throws: `.misconfigured` where the store does not have what was written there.
    package func admits(_ writer: Fence) throws(StoreError) -> Bool {
        guard let holder = try holder(of: writer.epoch, writer.lineage) else {
            // Emptied, and begun anew by somebody since.
            if try holder(of: 1, writer.lineage) != nil { return false }
            throw emptied()
        }
        if holder != writer.place { return false }
        return try self.holder(of: writer.epoch + 1, writer.lineage) == nil
    }

    /// The place of whoever has an epoch; nil where nobody has it.
    fileprivate func holder(of epoch: Int, _ lineage: String) throws(StoreError) -> String? {
        do throws(StoreError) {
            let bytes = try store.read(epochName(epoch, of: lineage), atMost: 1 << 16)
            return String(decoding: bytes, as: UTF8.self)
        } catch {
            if error.kind == .notFound { return nil }
            throw error
        }
    }

    /// The object that says who may write.
    func epochName(_ epoch: Int, of lineage: String) -> String {
        "\(cluster.namespace)/\(cluster.name)/\(lineage)/epoch-\(epoch)"
    }

    /// Below a mount point there is a folder, too, and it looks like a store that is empty.
    fileprivate func emptied() -> StoreError {
        StoreError(
            .misconfigured,
            "backup store \(store.place) is missing data that this operator wrote to it",
            remedy: "if its volume is not mounted, mount it; if it was emptied, start over with "
                + "`etcd-operator backup create \(cluster.argument) --take-over`"
        )
    }
}
