import ClusterAPI

/// Fencing that allows only one writer of a cluster's backups (safety rule 29).
///
/// Each writer takes the next epoch by exclusively creating a marker object, and stops when it sees
/// a higher one: then another machine has taken over, perhaps from a copy of this one's files. A
/// bucket's lifecycle rule may expire or archive that marker before the backups written under it,
/// so the writer replaces it as long as the store holds other objects of the timeline.
package struct Fence: Hashable, Sendable, Codable {
    package private(set) var timelineName: String
    package private(set) var epoch: Int
    /// The writer's machine and state directory, used to detect a copy of that directory.
    package private(set) var place: String
    /// False if the store can give the same epoch to two writers. Only reading the marker then
    /// reveals the other writer.
    package fileprivate(set) var isEnforced: Bool

    private enum CodingKeys: String, CodingKey {
        case timelineName = "lineage"
        case epoch, place, isEnforced
    }

    /// Keeps the writer's epoch, or takes a new one.
    ///
    /// - Parameters:
    ///   - known: The writer's previous fence; nil if it has never written.
    ///   - seizes: Take over from the previous writer.
    package static func pass(
        _ known: Fence?,
        timelineName: String,
        place: String,
        _ contents: BackupSeries.Contents,
        _ series: BackupSeries,
        seizes: Bool = false
    ) throws(StoreError) -> Fence {
        if !seizes { try known?.check(in: contents, series, place: place) }
        var highest = contents.epochs[timelineName] ?? 0
        if let known, known.timelineName == timelineName, known.place == place {
            highest = known.highestEpoch(in: contents)
            // A store that cannot refuse a duplicate, or was emptied, may have given this epoch
            // to two writers. The marker names the last one.
            var own = EpochMarker.missing
            if known.epoch == highest { own = try series.renewMarker(of: known) }
            if own == .writer(place) { return known }
            // An unreadable marker cannot be rewritten, so the next epoch replaces it.
            guard seizes || own == .unreadable else {
                guard try series.marker(of: highest, timelineName) != .writer(place) else {
                    throw StoreError(
                        .denied,
                        "a takeover by this operator was interrupted, or a copy of "
                            + "\(thisRuntime.site) "
                            + "is writing backups of \(series.cluster)",
                        remedy: "if there is no such copy, rerun `\(cliName) backup create "
                            + "\(series.cluster.argument) --take-over`"
                    )
                }
                throw series.takenOver(from: known, in: contents)
            }
        }
        func take(_ epoch: Int) throws(StoreError) -> CreateResult {
            try series.store.create(series.epochName(epoch, of: timelineName), Array(place.utf8))
        }
        var epoch = highest + 1
        var creation = try take(epoch)
        while creation == .refused {
            guard try series.marker(of: epoch, timelineName) != .missing else {
                let name = series.epochName(epoch, of: timelineName)
                throw StoreError(.other, "cannot create or read \(series.store.place)/\(name)")
            }
            epoch += 1
            creation = try take(epoch)
        }
        // Some stores ignore the condition of a conditional create.
        let isEnforced = creation == .made ? try take(epoch) == .refused : false
        return Fence(timelineName: timelineName, epoch: epoch, place: place, isEnforced: isEnforced)
    }

    /// The epoch for writing to two stores, which the writer must then `claim` in each. The writer
    /// keeps its own epoch, or takes one above all that it knows, because a store that was
    /// unreachable may lack the last.
    package static func shared(
        _ known: Fence?,
        timelineName: String,
        place: String,
        _ contents: BackupSeries.Contents,
        seizes: Bool = false
    ) -> Fence {
        let own = known?.timelineName == timelineName ? known : nil
        if let own, own.place == place, !seizes { return own }
        let highest = max(contents.epochs[timelineName] ?? 0, own?.epoch ?? 0)
        return Fence(timelineName: timelineName, epoch: highest + 1, place: place, isEnforced: true)
    }

    /// Checks that the store still has this writer's data.
    ///
    /// - Throws: `.misconfigured` if it does not.
    package func check(
        in contents: BackupSeries.Contents,
        _ series: BackupSeries,
        place: String
    ) throws(StoreError) {
        if isLost(in: contents, place) { throw series.emptied() }
    }

    /// Whether the store lacks what the writer at this place has written.
    package func isLost(in contents: BackupSeries.Contents, _ place: String) -> Bool {
        place == self.place && highestEpoch(in: contents) < epoch
    }

    /// The highest epoch of this writer's timeline; 0 if the store holds nothing of the timeline.
    fileprivate func highestEpoch(in contents: BackupSeries.Contents) -> Int {
        // Delta segments record no epoch, but prove that the store was not emptied.
        contents.epochs[timelineName] ?? (contents.timelineNames.contains(timelineName) ? epoch : 0)
    }
}

private enum EpochMarker: Equatable {
    case missing
    /// The marker is archived, or its encryption key is refused.
    case unreadable
    case writer(String)
}

extension BackupSeries {
    /// Asks the store whether a writer may continue, and rewrites its marker if that has expired.
    ///
    /// - Returns: False if another operator has taken over.
    /// - Throws: `.misconfigured` if the store has lost this writer's data.
    package func admits(_ writer: Fence) throws(StoreError) -> Bool {
        var own = try marker(of: writer.epoch, writer.timelineName)
        if own == .missing {
            let highest = writer.highestEpoch(in: try recentContents())
            if highest == 0 { throw emptied() }
            if highest != writer.epoch { return false }
            own = try renewMarker(of: writer)
        }
        if case .writer(let place) = own, place != writer.place { return false }
        return try marker(of: writer.epoch + 1, writer.timelineName) == .missing
    }

    /// Like `admits`, for one of two stores. A store that lacks the epoch is new, was emptied or
    /// was unreachable, and accepts nothing before `claim`.
    package func admitsAsOneOfTwo(_ writer: Fence) throws(StoreError) -> Bool {
        if try marker(of: writer.epoch, writer.timelineName) == .missing,
            try recentContents().epochs[writer.timelineName] ?? 0 < writer.epoch
        {
            let what = "\(store.place) lacks this operator's epoch until the next store check"
            throw StoreError(.unavailable, what)
        }
        return try admits(writer)
    }

    /// Creates the writer's marker in one of two stores unless it is there, and probes whether the
    /// store refuses to create it twice.
    ///
    /// - Parameter lastClaim: The result of the last call for this store.
    /// - Returns: The fence as this store enforces it; nil if another operator has taken over.
    package func claim(
        _ writer: Fence,
        in contents: Contents,
        lastClaim: Fence?
    ) throws(StoreError) -> Fence? {
        func create(_ epoch: Int) throws(StoreError) -> CreateResult {
            try store.create(epochName(epoch, of: writer.timelineName), Array(writer.place.utf8))
        }
        let highest = contents.epochs[writer.timelineName] ?? 0
        if highest > writer.epoch { return nil }
        var claimed = writer
        claimed.isEnforced = lastClaim?.isEnforced ?? true
        if try marker(of: writer.epoch, writer.timelineName) == .missing {
            // The writer of `highest` looks only at the epoch after its own.
            if highest > 0, highest + 1 < writer.epoch { _ = try create(highest + 1) }
            switch try create(writer.epoch) {
            case .made: claimed.isEnforced = try create(writer.epoch) == .refused
            case .madeUnguarded: claimed.isEnforced = false
            case .refused: break
            }
        }
        return try admits(writer) ? claimed : nil
    }

    package func takenOver(from writer: Fence, in contents: Contents) -> StoreError {
        StoreError(
            .denied,
            "another operator has taken over the backups of \(cluster) "
                + "(epoch \(writer.highestEpoch(in: contents)); this operator has \(writer.epoch))",
            remedy: "stop the other operator, or if it is gone, run "
                + "`\(cliName) backup create \(cluster.argument) --take-over`"
        )
    }

    /// The machine and directory that wrote a backup, as its `Fence` recorded them.
    package func writer(of backup: Backup) throws(StoreError) -> String {
        if secondary != nil {
            return try fromEitherStore { copy throws(StoreError) in try copy.writer(of: backup) }
        }
        if case .writer(let place) = try marker(of: backup.epoch, backup.timelineName) {
            return place
        }
        let name = epochName(backup.epoch, of: backup.timelineName)
        var cause = ""
        do throws(StoreError) {
            try store.read(name) { _ in false }
        } catch {
            if error.kind == .denied { cause = " (\(error))" }
        }
        throw StoreError(
            .other,
            "cannot tell which operator wrote backup \(backup.name): \(store.place)/\(name) is "
                + "missing or unreadable\(cause)",
            remedy: "only if the cluster that took it is gone, use the backup anyway with "
                + "`\(cliName) restore \(cluster.argument)`"
        )
    }

    /// Reads the writer's marker, after recreating it if it is missing. The caller must have
    /// checked that the writer's epoch is the highest.
    fileprivate func renewMarker(of writer: Fence) throws(StoreError) -> EpochMarker {
        let found = try marker(of: writer.epoch, writer.timelineName)
        guard found == .missing else { return found }
        let name = epochName(writer.epoch, of: writer.timelineName)
        _ = try store.create(name, Array(writer.place.utf8))
        let renewed = try marker(of: writer.epoch, writer.timelineName)
        return renewed == .missing ? .unreadable : renewed
    }

    fileprivate func marker(of epoch: Int, _ timelineName: String) throws(StoreError) -> EpochMarker
    {
        let found = try readMarker(of: epoch, timelineName)
        guard found == .unreadable else { return found }
        // Some stores deny access to missing keys. Epoch 0 never exists, which exposes them
        // without listing the whole delta log before every upload.
        return try readMarker(of: 0, timelineName) == .missing ? .unreadable : .missing
    }

    private func readMarker(of epoch: Int, _ timelineName: String) throws(StoreError) -> EpochMarker
    {
        do throws(StoreError) {
            let bytes = try store.read(epochName(epoch, of: timelineName), atMost: 1 << 16)
            return .writer(String(decoding: bytes, as: UTF8.self))
        } catch {
            if error.kind == .notFound { return .missing }
            if error.kind == .denied { return .unreadable }
            throw error
        }
    }

    func epochName(_ epoch: Int, of timelineName: String) -> String {
        "\(folder)/\(timelineName)/epoch-\(epoch)"
    }

    /// The error for a store that has lost its data. An unmounted volume also looks like an empty
    /// store.
    /// Part of the error for a store that was emptied.
    package static let emptiedWords = "is missing data that this operator wrote to it"

    fileprivate func emptied() -> StoreError {
        StoreError(
            .misconfigured,
            "backup store \(store.place) \(Self.emptiedWords)",
            remedy: "if its volume is not mounted, mount it; if it was emptied, start over with "
                + "`\(cliName) backup create \(cluster.argument) --take-over`"
        )
    }
}
