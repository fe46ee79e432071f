package import ClusterAPI
import FoundationEssentials

/// A cluster's report of how up to date one store is. Standbys poll these instead of listing the
/// store.
package struct Heartbeat: Hashable, Sendable, Codable {
    package enum State: String, Hashable, Sendable, Codable {
        /// The delta log is being written.
        case logging = "Logging"
        /// A full backup or a new timeline was stored. This says nothing about the delta log.
        case saved = "Saved"
        /// The cluster has no continuous backup, so only its schedule says when more is due.
        case unlogged = "Unlogged"
        /// The cluster is about to take writes again.
        case starting = "Starting"
        /// The cluster has stopped, and this store has every write that it acknowledged.
        case stopped = "Stopped"
        case deleted = "Deleted"
        /// The cluster's spec no longer names this store.
        case moved = "Moved"

        /// What a cluster reports once its members have stopped.
        ///
        /// - Parameters:
        ///   - isComplete: The store has every write that the cluster acknowledged.
        ///   - claimsStop: The store still reports an earlier stop, having missed the start since.
        package init(isDeletion: Bool, isComplete: Bool, claimsStop: Bool) {
            self = isDeletion ? .deleted : isComplete ? .stopped : claimsStop ? .starting : .saved
        }
    }

    /// At this time, the cluster had nothing beyond these revisions.
    package struct Check: Hashable, Sendable, Codable {
        package let time: Timestamp
        package let revision: Int64
        /// 0 for etcd 3.4, which reports none.
        package let authRevision: UInt64

        package init(time: Timestamp, revision: Int64, authRevision: UInt64) {
            (self.time, self.revision, self.authRevision) = (time, revision, authRevision)
        }
    }

    /// How often an idle delta log writer stores a heartbeat.
    package static let interval = Duration.seconds(60)

    package var timeline: TimelineID
    package var state: State
    /// By the writer's clock.
    package var time: Timestamp
    /// The last revision that was uploaded; 0 if unknown.
    package var saved: Int64
    /// The cluster's own revision; nil if it was not read.
    package var revision: Int64?
    /// How much longer than its flush interval the cluster has had writes that are not uploaded.
    package var lateSeconds: Int32?
    /// The name of the timeline's newest full backup.
    package var backup: String?
    /// The file names of the last segments that were uploaded since the previous heartbeat.
    package var segments: [String]?
    /// The auth revision of the newest users and roles in this store.
    package var users: UInt64?
    /// Changes with the stored `UserLedger`.
    package var ledger: Int?
    /// With a stop: the number of the `StoredLedger`.
    package var ledgerNumber: Int?
    /// The last check of the cluster, or its stop. The store may not have those changes yet.
    package var checked: Check?
    /// The time between two checks; nil in the heartbeats of earlier releases, which have none.
    package var flushSeconds: Int32?
    /// The time until the next heartbeat is due; nil if none is promised.
    package var nextSeconds: Int32?
    /// With `deleted`: true if this store has every write that the cluster acknowledged.
    package var isComplete: Bool?

    package init(_ state: State, of timeline: TimelineID, saved: Int64, at time: Timestamp) {
        (self.state, self.timeline, self.saved, self.time) = (state, timeline, saved, time)
        if state == .logging || state == .starting {
            nextSeconds = Int32(Self.interval.components.seconds)
        }
    }

    /// Whether the cluster has acknowledged nothing after `saved`, and takes no more writes.
    package var isFinal: Bool { state == .stopped || state == .deleted && isComplete == true }
}

/// Heartbeats are stored as `heartbeats/<uid>/<number>`, and are numbered separately in each store.
/// These methods use only `store`.
extension BackupSeries {
    /// How many heartbeats stay in the store, so that a standby finds the successor of the last one
    /// it read.
    package static let keptHeartbeats = 100

    var heartbeatsFolder: String { "\(folder)/heartbeats" }

    /// The numbers of a cluster's last heartbeats, in order. Older ones may be left out.
    package func heartbeatNumbers(of uid: String, after known: Int = 0) throws(StoreError) -> [Int]
    {
        try lastHeartbeats(of: uid, after: known).compactMap { heartbeatID(of: $0.name)?.number }
    }

    /// A locked bucket keeps all heartbeats. If they fill a page, reads find the end of the run,
    /// and the listing continues just before it.
    func lastHeartbeats(of uid: String, after known: Int) throws(StoreError) -> [StoredObject] {
        let folder = "\(heartbeatsFolder)/\(uid)"
        let request = ListRequest(folder, after: Self.digits(known))
        let page = try store.page(request)
        let objects = page.objects.filter { request.includes($0.name) }
        guard page.next != nil else { return objects.sorted { $0.name < $1.name } }
        var start = known
        // Some services ignore the start-after parameter, or do not list in order.
        if objects.count == page.objects.count,
            let reached = page.position.flatMap(heartbeatID)?.number
        {
            start = max(known, try endOfRun(from: reached, of: uid) - Self.keptHeartbeats)
        }
        return try store.list(folder, startingWith: "", after: Self.digits(start))
    }

    /// The number of a heartbeat that has no successor, found by doubling and halving the step.
    private func endOfRun(from first: Int, of uid: String) throws(StoreError) -> Int {
        func exists(_ number: Int) throws(StoreError) -> Bool {
            do throws(StoreError) {
                return try heartbeat(number, of: uid) != nil
            } catch {
                guard error.kind == .damaged else { throw error }
                return true
            }
        }
        var (last, step) = (first, Self.keptHeartbeats)
        while try exists(last + step) { (last, step) = (last + step, step * 2) }
        while step > 1 {
            step = (step + 1) / 2
            if try exists(last + step) { last += step }
        }
        return last
    }

    /// Reads a heartbeat; nil if there is none with this number.
    ///
    /// - Throws: `.damaged`, also while the file is only partly written in a directory store.
    package func heartbeat(_ number: Int, of uid: String) throws(StoreError) -> Heartbeat? {
        let name = heartbeatName(number, of: uid)
        let bytes: [UInt8]
        do throws(StoreError) {
            bytes = try store.read(name, atMost: 1 << 16)
        } catch {
            // Some stores deny access to missing keys.
            guard error.kind == .notFound || error.kind == .denied else { throw error }
            return nil
        }
        guard let found = try? JSONDecoder().decode(Heartbeat.self, from: Data(bytes)),
            found.timeline.uid == uid
        else { throw StoreError(.damaged, "\(store.place)/\(name) is not a heartbeat") }
        return found
    }

    /// Appends a heartbeat and returns its number. The caller checks its fence.
    ///
    /// - Parameter last: The number of this writer's previous heartbeat, which saves a listing.
    @discardableResult
    package func add(_ heartbeat: Heartbeat, after last: Int? = nil) throws(StoreError) -> Int {
        let (uid, bytes) = (heartbeat.timeline.uid, Self.encode(heartbeat))
        let first = if let last { last + 1 } else { try (heartbeatNumbers(of: uid).last ?? 0) + 1 }
        // A backup job may have taken a number.
        for number in first..<first + Self.keptHeartbeats {
            if try store.create(heartbeatName(number, of: uid), bytes) == .refused { continue }
            if number > Self.keptHeartbeats {
                // A locked bucket refuses this. `pruneHeartbeats` tries again later.
                try? store.remove(heartbeatName(number - Self.keptHeartbeats, of: uid))
            }
            return number
        }
        throw StoreError(.other, "\(store.place) refuses new objects in \(heartbeatsFolder)")
    }

    /// Removes old heartbeats, up to the first that a bucket's lock still protects.
    ///
    /// - Parameter last: The number of the newest heartbeat.
    package func pruneHeartbeats(of uid: String, before last: Int) throws(StoreError) {
        try store.scan(ListRequest("\(heartbeatsFolder)/\(uid)")) { page throws(StoreError) in
            for object in page {
                guard let number = heartbeatID(of: object.name)?.number else { continue }
                if number > last - Self.keptHeartbeats { return false }
                do throws(StoreError) {
                    try store.remove(object.name)
                } catch {
                    // Pruning the backups reports a missing permission.
                    if error.kind == .unavailable { throw error }
                    return false
                }
            }
            return true
        }
    }

    /// Parses a heartbeat's object name; nil for any other object.
    func heartbeatID(of name: String) -> (uid: String, number: Int)? {
        let parts = name.split(separator: "/")
        guard parts.count == 5, parts[2] == "heartbeats", parts[4].count == Self.width,
            let number = Int(parts[4]), number > 0
        else { return nil }
        return (String(parts[3]), number)
    }

    private static let width = 12

    private static func digits(_ number: Int) -> String {
        String(repeating: "0", count: max(0, width - String(number).count)) + String(number)
    }

    func heartbeatName(_ number: Int, of uid: String) -> String {
        "\(heartbeatsFolder)/\(uid)/\(Self.digits(number))"
    }
}
