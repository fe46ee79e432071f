import ClusterAPI

/// The objects of a series in one store, collected page by page. Segments are most of them, so
/// those are kept compactly, and a log that outlasts a page can be skipped.
struct Inventory {
    /// The objects of every cluster, except segments and outdated heartbeats.
    private(set) var objects: [StoredObject] = []
    /// The first segment of each timeline whose log was skipped.
    private var skipped: [String: DeltaObject] = [:]
    private var segments: [DeltaObject] = []
    private var archived: Set<DeltaObject> = []
    /// The timelines that have segments.
    private(set) var timelineNames: Set<String> = []
    /// When a wanted object was last stored.
    private(set) var newest: Timestamp?
    private var pageSize = 0
    private let series: BackupSeries
    private let isWanted: (String) -> Bool

    /// - Parameters:
    ///   - skipsLogs: False to skip only the logs that are not wanted.
    ///   - isWanted: Takes an object's name.
    init(of series: BackupSeries, skipsLogs: Bool, isWanted: @escaping (String) -> Bool)
        throws(StoreError)
    {
        self.series = series
        self.isWanted = isWanted
        var request = ListRequest(series.folder)
        var page = try series.store.page(request)
        var canSkip = true
        while true {
            add(page.objects)
            guard let token = page.next else { return }
            pageSize = max(pageSize, page.objects.count)
            request.token = token
            if canSkip, let name = page.position, let end = endOfRun(at: name, skipsLogs) {
                let jump = ListRequest(series.folder, after: end)
                page = try series.store.page(jump)
                // Some services ignore the start-after parameter. An empty page must not be
                // mistaken for lost backups.
                canSkip = page.position != nil && page.objects.allSatisfy { jump.includes($0.name) }
                if canSkip {
                    if let (uid, number) = series.heartbeatID(of: name) {
                        add(try series.lastHeartbeats(of: uid, after: number))
                    } else if let timelineName = DeltaObject(name: name, size: 0)?.timelineName {
                        let head = segments.extract { $0.timelineName == timelineName }
                        skipped[timelineName] = head.min { $0.precedes($1) }
                    }
                    request = jump
                    continue
                }
            }
            page = try series.store.page(request)
        }
    }

    /// A name that sorts just after the heartbeats or the log that this object is in; nil if its
    /// neighbors are needed.
    private func endOfRun(at name: String, _ skipsLogs: Bool) -> String? {
        if let uid = series.heartbeatID(of: name)?.uid { return "heartbeats/\(uid)/:" }
        guard skipsLogs || !isWanted(name) else { return nil }
        return DeltaObject(name: name, size: 0).map { "\($0.timelineName)/delta." }
    }

    private mutating func add(_ page: [StoredObject]) {
        for object in page {
            let (name, counts) = (object.name, isWanted(object.name))
            if counts { newest = max(newest ?? object.stored, object.stored) }
            if let segment = DeltaObject(name: name, size: object.size, beside: segments.last) {
                guard counts else { continue }
                segments.appendToLog(segment)
                timelineNames.insert(segment.timelineName)
                if object.isArchived { archived.insert(segment) }
                continue
            }
            // A locked bucket keeps all heartbeats.
            let oldest = objects.count - BackupSeries.keptHeartbeats
            if oldest >= 0, let new = series.heartbeatID(of: name),
                let old = series.heartbeatID(of: objects[oldest].name), old.uid == new.uid,
                old.number < new.number
            {
                objects.remove(at: oldest)
            }
            objects.append(object)
        }
    }

    /// Lists the needed end of each skipped log, and moves all segments to `contents`, which must
    /// have its backups and origins.
    mutating func moveSegments(to contents: inout BackupSeries.Contents) throws(StoreError) {
        for (timelineName, oldest) in skipped.sorted(by: { $0.key < $1.key }) {
            let revision = contents.firstNeededRevision(of: timelineName)
            guard let first = try listLog(from: revision, oldest: oldest) else { continue }
            contents.omitted[timelineName] = .init(oldest: oldest, before: first)
        }
        segments.putInOrder()
        let marks = objects.filter { $0.name.hasSuffix(".damaged") }
        let damaged = marks.compactMap { DeltaObject(name: String($0.name.dropLast(8)), size: 0) }
            .inOrder
        contents.damagedDeltas = segments.extract { [archived] in
            archived.contains($0) || damaged.counterpart(of: $0) != nil
        }
        (contents.archivedDeltas, contents.newest) = (Array(archived).inOrder, newest)
        swap(&contents.deltas, &segments)
    }

    /// Lists a log from a segment that begins at or before `revision`. Names sort by their first
    /// revisions, so this starts ever earlier until it finds one.
    ///
    /// - Returns: The first revision that was listed; nil if the whole log was.
    private mutating func listLog(from revision: Int64, oldest: DeltaObject) throws(StoreError)
        -> Int64?
    {
        let (store, folder) = (series.store, "\(series.folder)/\(oldest.timelineName)")
        var distance = Int64(pageSize / 2 + 1)
        while revision - distance > oldest.first {
            let start = DeltaObject.prefix(startingAt: revision - distance)
            var first = Int64.max
            try store.scan(ListRequest(folder, startingWith: "delta-", after: start)) { page in
                if first > revision {
                    first =
                        page.compactMap { DeltaObject(name: $0.name, size: 0)?.first }.min()
                        ?? first
                }
                if first <= revision { add(page) }
                return first <= revision
            }
            if first <= revision { return first }
            distance *= 8
        }
        try store.scan(ListRequest(folder, startingWith: "delta-")) { page in
            add(page)
            return true
        }
        return nil
    }
}

extension BackupSeries.Contents {
    /// The start of a log that was left out of a listing.
    package struct OmittedPrefix: Hashable, Sendable {
        let oldest: DeltaObject
        /// The segments that begin before this revision are left out.
        package let before: Int64
    }

    /// The revision of the newest usable backup, or of an older one that a timeline without backups
    /// needs.
    fileprivate func firstNeededRevision(of timelineName: String) -> Int64 {
        let forks = originsInUse.compactMap(\.parent).filter {
            $0.timeline.description == timelineName
        }
        let limit = forks.map(\.revision).min() ?? .max
        return present.last { $0.timelineName == timelineName && $0.revision <= limit }?.revision
            ?? 0
    }
}
