package import ClusterAPI
package import DiskIO
import FoundationEssentials

/// The backups of one cluster in a store, across all its timelines:
///
///     <namespace>/<cluster>/<uid>-<incarnation>/
///         full-<time>-<random>.db.zst     etcd's snapshot file, compressed; `.sealed` if encrypted
///         full-<time>-<random>.json       its manifest, written last
///         full-<time>-<random>.deleted    marks it for deletion a day later
///         full-<time>-<random>.damaged    marks it as found damaged by a full read
///         delta-*                         the changes between two revisions (`DeltaObject`),
///                                         also with a `.damaged` marker
///         users-*                         the users and roles after a change (`UsersObject`)
///         epoch-<number>                  the writer's fencing epoch (`Fence`)
///     <namespace>/<cluster>/timelines/<uid>-<incarnation>     how that timeline began
///     <namespace>/<cluster>/users/<uid>/                      `StoredLedger`
///     <namespace>/<cluster>/stores/<random>                   tells two stores apart
///     <namespace>/<cluster>/clock-<time>-<random>             shows the store's time, briefly
///
/// All information about backups can be read from the store (safety rule 29).
///
/// With a secondary store, `contents` and the methods that fetch or verify use both stores. The
/// methods that write use only `store`, so writers call them on each of `copies`.
package struct BackupSeries {
    package let store: any ObjectStore
    package let secondary: (any ObjectStore)?
    package let cluster: ClusterName
    /// The caller's wall clock, for `Contents.found`.
    let now: @Sendable () -> Timestamp
    /// Whether an encryption key is configured. If so, objects that should be encrypted and are not
    /// are distrusted.
    package var hasKey = false
    /// Another cluster is restored from these backups, so advice must not restore `cluster`.
    package var isReadForClone = false

    /// Nil without a cluster directory. A full store's refusal of a mark is then an error.
    package var refusedMarks: RefusedMarks?

    private(set) var preferred = PreferredStore()

    static let manifestLimit = 1 << 20
    static let lostManifest = "its manifest is missing from the backup store"

    package init(
        of cluster: ClusterName,
        in store: any ObjectStore,
        secondary: (any ObjectStore)? = nil,
        now: @escaping @Sendable () -> Timestamp
    ) {
        self.secondary = secondary
        self.cluster = cluster
        self.store = store
        self.now = now
    }

    /// The same series with a view of each store.
    func wrappingStores(_ wrap: (any ObjectStore) -> any ObjectStore) -> BackupSeries {
        var view = BackupSeries(
            of: cluster,
            in: wrap(store),
            secondary: secondary.map(wrap),
            now: now
        )
        (view.hasKey, view.preferred, view.refusedMarks) = (hasKey, preferred, refusedMarks)
        return view
    }

    package struct Contents: Hashable, Sendable {
        /// The backups whose data has the expected size, oldest first.
        package var backups: [Backup] = []
        /// When each backup was marked for deletion, by backup name.
        package var deleted: [String: Timestamp] = [:]
        /// Backups that have the expected size but whose data was found damaged. `verify` clears
        /// the mark if the data is intact again.
        package var damaged: [Backup] = []
        /// Why each unusable backup is unusable, by backup name.
        package var problems: [String: String] = [:]
        /// Backups that may be intact but cannot be read now. `problems` names them too.
        package var unreadable: [UnreadableBackup] = []
        /// Objects without a manifest: uploads that were interrupted or are in progress.
        package var unfinished: [StoredObject] = []
        /// Earlier backups that have disappeared from the store without being deleted.
        package var lost: [Backup] = []
        /// The delta log segments of all timelines.
        package var deltas: [DeltaObject] = []
        /// The copies of users and roles in those logs.
        package var users: Set<UsersObject> = []
        /// Segments that were found damaged or are archived. A restore cannot use them.
        package var damagedDeltas: [DeltaObject] = []
        /// The archived segments, in order.
        var archivedDeltas: [DeltaObject] = []
        /// The segments that `recentContents` has left out, by timeline.
        package var omitted: [String: OmittedPrefix] = [:]
        /// Why segments cannot be read, by their location (`SegmentCheck`).
        package var unreadableDeltas: [String: String] = [:]
        /// With two stores, the listing of each, the primary first.
        package var listings: [StoreListing] = []
        package var outage: Outage?
        /// The highest epoch of each timeline, or that of its newest backup if all markers expired.
        package var epochs: [String: Int] = [:]
        /// The timelines that have any object in the store.
        package var timelineNames: Set<String> = []
        package var origins: [TimelineID: TimelineOrigin] = [:]
        /// The timelines whose origin is an object of its own in this store.
        package var announced: Set<TimelineID> = []
        package var notes = TimelineNotes()
        /// The timeline in the record of the cluster that reads the store.
        package var current: TimelineID?
        /// The objects that identify this store.
        var markers: Set<String> = []
        /// The `.deleted` and `.damaged` objects of backups that are gone.
        var leftoverMarks: [String] = []
        /// Segments that should be encrypted and are not. They are not among `deltas`.
        package var unsealedDeltas: [DeltaObject] = []
        /// The time of the last write, by the store's clock.
        package var newest: Timestamp?
        /// The store's time, if `readClock` was needed.
        package var clock: Timestamp?
        /// When the store was listed, by the caller's clock.
        package var found: Timestamp?

        package init() {}

        /// The names of backups that should be encrypted and are not. Anyone with write access to
        /// the store could have forged them, so they are only restored when named explicitly.
        package var unsealed: Set<String> = []

        /// The backups that are not marked for deletion.
        package var kept: [Backup] { backups.filter { deleted[$0.name] == nil } }

        /// The backups that may be chosen automatically.
        package var trusted: [Backup] { kept.filter { !unsealed.contains($0.name) } }

        /// A backup by its name. `latest` is the newest full backup of the cluster that
        /// `TimelineChoice` chooses, and nil if the choice is ambiguous.
        ///
        /// - Parameter uid: That cluster's backups come first, if it has any.
        package func backup(_ name: String, of uid: String? = nil) -> Backup? {
            guard name == "latest" else { return backups.first { $0.name == name } }
            let all = timelines.filter { !$0.backups.isEmpty }
            return TimelineChoice(uid.map { .cluster($0) } ?? .name, among: all).timeline?.backups
                .last
        }

        /// Distrusts unencrypted objects that are newer than the cluster's first encrypted backup.
        mutating func distrustUnencrypted() {
            var first: [String: Backup] = [:]
            for backup in backups {
                if backup.keyID != nil {
                    first[backup.uid] = first[backup.uid] ?? backup
                } else if let sealed = first[backup.uid],
                    sealed.counter != nil || backup.counter != nil || sealed.time != backup.time
                {
                    unsealed.insert(backup.name)
                }
            }
            func isUntrusted(_ part: DeltaObject) -> Bool {
                guard !part.isSealed, let id = TimelineID(part.timelineName),
                    let sealed = first[id.uid]
                else { return false }
                return (sealed.incarnation, sealed.revision) < (id.incarnation, part.first)
            }
            let untrusted = deltas.extract(where: isUntrusted)
            unsealedDeltas += untrusted
            users = users.filter { object in
                guard !object.isSealed, let id = TimelineID(object.timelineName),
                    let sealed = first[id.uid]
                else { return true }
                return (id.incarnation, object.authRevision)
                    <= (sealed.incarnation, sealed.authRevision ?? 0)
            }
        }

        /// The trusted backups other than safety backups, with each cluster's newest last.
        package var present: [Backup] {
            trusted.filter { $0.cause != .safety }.corrected(upTo: limit)
        }

        /// The latest plausible backup time, by either clock; nil if unknown.
        package var limit: Timestamp? {
            [newest, found].compactMap(\.self).max()?.advanced(by: .seconds(300))
        }
    }

    /// Lists all backups and segments. Only each timeline's newest manifests are not brief.
    ///
    /// - Parameters:
    ///   - known: Manifests that were read before; they never change.
    ///   - uid: Limits the result to the cluster with this uid.
    ///   - others: The uids of clusters to exclude.
    package func contents(
        known: [Backup] = [],
        of uid: String? = nil,
        without others: [String] = [],
        checking segments: SegmentCheck = SegmentCheck(reads: false)
    ) throws(StoreError) -> Contents {
        try list(known: known, of: uid, without: others, checking: segments, isRecent: false)
    }

    /// As `contents`, in a few requests however long the logs are. It may omit segments that end
    /// before their timeline's newest usable backup, unless a timeline without backups needs them.
    package func recentContents(
        known: [Backup] = [],
        of uid: String? = nil,
        checking segments: SegmentCheck = SegmentCheck(reads: false)
    ) throws(StoreError) -> Contents {
        try list(known: known, of: uid, without: [], checking: segments, isRecent: true)
    }

    private func list(
        known: [Backup],
        of uid: String?,
        without others: [String],
        checking segments: SegmentCheck,
        isRecent: Bool
    ) throws(StoreError) -> Contents {
        if secondary != nil {
            // A manifest that was read from one store proves nothing about the other's copy.
            let expected = known.filter { uid == nil || $0.uid == uid }
            return try listBoth(known: expected) { copy throws(StoreError) in
                try copy.list(
                    known: [],
                    of: uid,
                    without: others,
                    checking: segments,
                    isRecent: isRecent
                )
            }
        }
        var contents = Contents()
        let start = uid.map { "\(folder)/\($0)-" } ?? folder
        let excluded = others.map { "\(folder)/\($0)-" }
        func isWanted(_ name: String) -> Bool {
            name.hasPrefix(start) && !excluded.contains { name.hasPrefix($0) }
        }
        var inventory = try Inventory(of: self, skipsLogs: isRecent, isWanted: isWanted)
        let all = inventory.objects.sorted { $0.name < $1.name }
        let objects = all.filter { isWanted($0.name) }
        let sizes = Dictionary(objects.map { ($0.name, $0.size) }) { first, _ in first }
        let readable = known.filter { !$0.isTooNew }
        let remembered = Dictionary(readable.map { ($0.manifestName, $0) }) { first, _ in first }
        (contents.newest, contents.timelineNames) = (inventory.newest, inventory.timelineNames)
        contents.found = now()
        var marked: Set<String> = []
        let archived = Set(objects.filter(\.isArchived).map(\.name))
        var outages = 0
        var reader = ManifestReader(of: self, objects) { remembered[$0] != nil }
        for (mark, time) in try refusedMarks?.all(in: store.place) ?? [:] {
            let stem = mark.dropLast(".deleted".count)
            guard sizes["\(stem).json"] != nil, let name = stem.split(separator: "/").last else {
                continue
            }
            contents.deleted[String(name)] = time
        }
        for object in objects {
            let parts = object.name.split(separator: "/")
            guard parts.count == 4, let last = parts.last else { continue }
            let timelineName = String(parts[2])
            if object.name.hasPrefix(originsFolder + "/")
                || object.name.hasPrefix(markersFolder + "/")
            {
                continue
            }
            contents.timelineNames.insert(timelineName)
            if let users = UsersObject(object) {
                contents.users.insert(users)
            } else if last.hasSuffix(".deleted") {
                contents.deleted[String(last.dropLast(8))] = object.stored
            } else if last.hasSuffix(".damaged") {
                marked.insert(String(last.dropLast(8)))
            } else if last.hasPrefix("epoch-"), let epoch = Int32(last.dropFirst(6)).map(Int.init) {
                contents.epochs[timelineName] = max(epoch, contents.epochs[timelineName] ?? 0)
            } else if last.hasSuffix(".json") {
                let name = String(last.dropLast(5))
                if objectNames(of: name, timelineName).contains(where: { archived.contains($0) }) {
                    contents.add(
                        UnreadableBackup(name: name, timelineName: timelineName, failure: nil)
                    )
                    continue
                }
                do throws(StoreError) {
                    let backup =
                        if let known = remembered[object.name] { known } else {
                            try reader.read(object.name)
                        }
                    if let flaw = flaw(of: backup, size: sizes[backup.objectName]) {
                        contents.problems[name] = flaw
                    } else {
                        contents.backups.append(backup)
                    }
                } catch {
                    if error.kind == .unavailable { outages += 1 }
                    // These errors concern the whole store, not one object.
                    if error.kind == .misconfigured || outages > 1 { throw error }
                    if error.kind == .damaged {
                        contents.problems[name] = error.description
                    } else {
                        contents.add(
                            UnreadableBackup(name: name, timelineName: timelineName, failure: error)
                        )
                    }
                }
            }
        }
        contents.damaged = contents.backups.filter { marked.contains($0.name) }
        contents.backups.removeAll { marked.contains($0.name) }
        for backup in contents.damaged where contents.deleted[backup.name] == nil {
            contents.problems[backup.name] = "its data is damaged"
        }
        contents.lost = known.filter { backup in
            sizes[backup.manifestName] == nil && (uid == nil || backup.uid == uid)
        }
        for backup in contents.lost {
            contents.problems[backup.name] = BackupSeries.lostManifest
        }
        // Data is not an unfinished upload if its manifest is unreadable, which a user may repair,
        // or is known to be lost.
        let manifests = Set(contents.lost.map(\.manifestName)).union(sizes.keys)
        contents.unfinished = objects.filter { object in
            guard let end = object.name.firstRange(of: ".db.zst") else { return false }
            return !manifests.contains("\(object.name[..<end.lowerBound]).json")
        }
        contents.backups = contents.backups.inOrder()
        // A safety backup carries the epoch of the timeline that uploaded it, not of its own.
        for backup in contents.backups.reversed() where backup.cause != .safety {
            contents.epochs[backup.timelineName] =
                contents.epochs[backup.timelineName] ?? backup.epoch
        }
        contents.leftoverMarks = objects.map(\.name).filter { name in
            guard name.hasSuffix(".deleted") || name.hasSuffix(".damaged"), name.contains("/full-")
            else { return false }
            return !manifests.contains("\(name.dropLast(8)).json")
        }
        contents.markers = Set(all.map(\.name).filter { $0.hasPrefix(markersFolder + "/") })
        try readOrigins(among: all, into: &contents) { (uid ?? $0) == $0 && !others.contains($0) }
        // Classify the backups first, because they decide how much of each log is needed.
        if hasKey { contents.distrustUnencrypted() }
        try inventory.moveSegments(to: &contents)
        if hasKey { contents.distrustUnencrypted() }
        try segments.apply(to: &contents, of: self)
        return contents
    }

    package var folder: String { "\(cluster.namespace)/\(cluster.name)" }

    /// The names that a backup's manifest and data can have, the manifest first.
    func objectNames(of backup: String, _ timelineName: String) -> [String] {
        ["json", "db.zst", "db.zst.sealed"].map { "\(folder)/\(timelineName)/\(backup).\($0)" }
    }

    private func flaw(of backup: Backup, size: Int64?) -> String? {
        guard let size else { return "its data is missing from the backup store" }
        guard size == backup.object.size else {
            return "its data has \(size) bytes, expected \(backup.object.size)"
        }
        return nil
    }

    /// The one field that a manifest of any format has.
    private struct ManifestHeader: Decodable {
        let format: Int
    }

    /// Throws if the manifest has a newer format, whose other fields may not decode.
    private func checkFormat(ofManifest bytes: [UInt8]) throws(StoreError) {
        guard let header = try? JSONDecoder().decode(ManifestHeader.self, from: Data(bytes)),
            header.format > Backup.format
        else { return }
        throw StoreError(
            tooNew: "its manifest has format \(header.format), which is newer than the supported "
                + "format \(Backup.format)"
        )
    }

    func manifest(_ name: String, isBrief: Bool = false) throws(StoreError) -> Backup {
        let bytes = try store.read(name, atMost: BackupSeries.manifestLimit)
        try checkFormat(ofManifest: bytes)
        guard let backup = Backup(decoding: bytes, isBrief: isBrief), backup.isAt(name) else {
            throw StoreError(.damaged, "its manifest cannot be read")
        }
        return backup
    }

    /// Uploads an encoded backup, verifies it by reading it back, and only then writes the
    /// manifest.
    ///
    /// - Parameters:
    ///   - object: The file that `ObjectFile.encode` made with `encryptionContext`.
    ///   - progress: Receives the count of bytes uploaded, and then also of those read back.
    package func add(
        _ backup: Backup,
        _ object: any DiskFile,
        _ ring: KeyRing,
        progress: (Int64) -> Void
    ) throws(StoreError) {
        try store.store(object, as: backup.objectName, progress: progress)
        let size = backup.object.size
        try decode(backup, ring, .readBack(of: object)) { progress(size + $0) }
        try add(manifest: Self.encode(backup), of: backup)
    }

    func add(manifest: [UInt8], of backup: Backup) throws(StoreError) {
        let limit = BackupSeries.manifestLimit
        guard let found = try put(manifest, as: backup.manifestName, atMost: limit) else {
            return
        }
        try checkFormat(ofManifest: found)
        // A power loss or a disconnected network share may have left a partial manifest.
        let isHalf = Backup(decoding: found, isBrief: false) == nil
        if isHalf { try store.remove(backup.manifestName) }
        guard isHalf, try put(manifest, as: backup.manifestName, atMost: limit) == nil else {
            throw StoreError(.other, "\(store.place)/\(backup.manifestName) already exists")
        }
    }

    /// Writes a small object and reads it back, because a store may falsely acknowledge a write,
    /// and the response to an earlier attempt may have been lost.
    ///
    /// - Returns: Nil on success, or the different content that the store has under this name.
    func put(
        _ bytes: [UInt8],
        as name: String,
        atMost limit: Int
    ) throws(StoreError) -> [UInt8]? {
        _ = try store.create(name, bytes)
        let found = try store.read(name, atMost: limit)
        return found == bytes ? nil : found
    }

    /// The associated data for encrypting a backup's object.
    package static func encryptionContext(
        of cluster: ClusterName,
        uid: String,
        incarnation: Int,
        name: String
    ) -> String {
        "\(cluster.namespace)/\(cluster.name)/\(uid)-\(incarnation)/\(name)"
    }

    /// Reads all of a backup's data and checks it against the manifest.
    package func check(
        _ backup: Backup,
        _ ring: KeyRing,
        progress: (Int64) -> Void = { _ in }
    ) throws(StoreError) {
        try fetch(backup, ring, to: nil, progress: progress)
    }

    /// Runs `check` and records the result in the store. A damaged backup is ignored until it is
    /// found intact again.
    ///
    /// - Parameter contents: The listing that contains the backup.
    package func verify(
        _ backup: Backup,
        in contents: Contents,
        _ ring: KeyRing,
        progress: (Int64) -> Void = { _ in }
    ) throws(StoreError) {
        if secondary != nil {
            return try verifyBoth(backup, in: contents, ring, progress: progress)
        }
        do throws(StoreError) {
            try check(backup, ring, progress: progress)
        } catch {
            guard error.kind == .damaged else { throw error }
            // Retry, because the data may only have been corrupted in transit.
            do throws(StoreError) {
                try check(backup, ring, progress: progress)
            } catch {
                // Report the damage even if the marker cannot be written.
                if error.kind == .damaged { _ = try? store.create(backup.damageName, []) }
                throw error
            }
        }
        if contents.damaged.contains(where: { $0.name == backup.name }) {
            try store.remove(backup.damageName)
        }
    }

    /// Downloads a backup's snapshot file to `target`, which is invalid if this throws.
    package func fetch(
        _ backup: Backup,
        _ ring: KeyRing,
        to target: (any DiskFile)?,
        progress: (Int64) -> Void = { _ in }
    ) throws(StoreError) {
        if secondary != nil { return try fetchFromEither(backup, ring, to: target, progress) }
        try decode(backup, ring, target.map { .download(to: $0) } ?? .verify, progress)
    }

    private func decode(
        _ backup: Backup,
        _ ring: KeyRing,
        _ purpose: ObjectFile.Decoder.Purpose,
        _ progress: (Int64) -> Void
    ) throws(StoreError) {
        var decoder = ObjectFile.Decoder(
            (backup.snapshot, backup.object),
            isSealed: backup.keyID != nil,
            ring,
            context: backup.context,
            purpose
        )
        do throws(StoreError) {
            var failure: StoreError?
            try store.read(backup.objectName) { piece in
                do throws(StoreError) {
                    try decoder.add(piece)
                    progress(decoder.taken)
                    return true
                } catch {
                    failure = error
                    return false
                }
            }
            if let failure { throw failure }
            try decoder.finish()
        } catch {
            guard error.kind == .damaged || error.kind == .misconfigured || error.kind == .tooNew
            else { throw error }
            throw error.saying("\(backup.name) cannot be used: \(error)")
        }
    }
}
