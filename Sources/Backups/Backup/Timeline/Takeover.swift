package import ClusterAPI

/// A user's decision that a running cluster has the right data.
package struct Takeover: Hashable, Sendable, Codable {
    package var timeline: TimelineID
    /// One more than the number of every earlier takeover in the store.
    package var number: Int
    package var replaces: [TimelineEnd]

    package init(by timeline: TimelineID, number: Int, replaces: [TimelineEnd]) {
        (self.timeline, self.number, self.replaces) = (timeline, number, replaces)
    }
}

/// A store's metadata about its timelines, besides their origins and data. It always covers all
/// clusters with the name.
package struct TimelineNotes: Hashable, Sendable {
    /// The timelines that have any object.
    package var listed: Set<TimelineID> = []
    package var takeovers: Set<Takeover> = []
    /// The timelines that a reverted machine writes again, each with the number of the last
    /// timeline that the machine has forgotten.
    package var resumed: [TimelineID: Int] = [:]
    /// The number of each cluster's last heartbeat, by UID. Two stores have none in common.
    package var heartbeats: [String: Int] = [:]
    /// The UIDs of the clusters that have reported their deletion.
    package var deleted: Set<String> = []
    /// Each cluster's last heartbeat before any deletion, by UID.
    package var lastSigns: [String: Heartbeat] = [:]
    /// Each cluster's very last heartbeat, by UID.
    package var lastHeartbeats: [String: Heartbeat] = [:]
    package var promotions: Set<Promotion> = []
    /// One for each store.
    package var times: [StoreTimes] = []
    /// Each cluster's last ledger of users, by UID.
    package var ledgers: [String: StoredLedger] = [:]
    /// Why takeovers and promotions cannot be read, by their object names.
    package var unreadable: [String: String] = [:]

    package init() {}

    /// Whether the timeline's cluster has reported a stop or deletion with no write after
    /// `revision`, and nothing since.
    package func hasStoppedCleanly(_ timeline: TimelineID, at revision: Int64) -> Bool {
        guard let last = lastHeartbeats[timeline.uid] else { return false }
        return last.isFinal && last.timeline == timeline && last.saved == revision
    }

    package mutating func merge(_ other: TimelineNotes) {
        listed.formUnion(other.listed)
        takeovers.formUnion(other.takeovers)
        resumed.merge(other.resumed, uniquingKeysWith: max)
        deleted.formUnion(other.deleted)
        lastSigns.merge(other.lastSigns) { $0.time < $1.time ? $1 : $0 }
        lastHeartbeats.merge(other.lastHeartbeats) { $0.time < $1.time ? $1 : $0 }
        promotions.formUnion(other.promotions)
        times += other.times
        ledgers.merge(other.ledgers, uniquingKeysWith: StoredLedger.later)
    }
}

/// Takeovers and resume markers are stored beside the origins, as `<timeline>.<number>.takeover`
/// and `<timeline>.<incarnation>.resumed`.
extension BackupSeries {
    package func add(_ takeover: Takeover) throws(StoreError) {
        let name = "\(originsFolder)/\(takeover.timeline).\(takeover.number).takeover"
        let bytes = Self.encode(takeover)
        if try put(bytes, as: name, atMost: Self.manifestLimit) == nil { return }
        // A crash has left a part of an earlier attempt.
        try store.remove(name)
        if try put(bytes, as: name, atMost: Self.manifestLimit) == nil { return }
        throw StoreError(.other, "\(store.place)/\(name) already exists")
    }

    package func markResumed(_ timeline: TimelineID, despite incarnation: Int) throws(StoreError) {
        _ = try store.create("\(originsFolder)/\(timeline).\(incarnation).resumed", [])
    }

    func readNotes(among objects: [StoredObject]) throws(StoreError) -> TimelineNotes {
        var notes = TimelineNotes()
        var times = StoreTimes()
        var heartbeatTimes: [String: Timestamp] = [:]
        for object in objects {
            if let (uid, number) = heartbeatID(of: object.name) {
                heartbeatTimes[object.name] = object.stored
                notes.heartbeats[uid] = max(number, notes.heartbeats[uid] ?? 0)
            }
            if let ledger = StoredLedger(object) {
                notes.ledgers.merge([ledger.uid: ledger], uniquingKeysWith: StoredLedger.later)
            }
            let path = object.name.split(separator: "/")
            guard path.count == 4 else { continue }
            if let id = TimelineID(path[2]) {
                notes.listed.insert(id)
                times.note(objectOf: id.uid, at: object.stored)
                if path[3].hasSuffix(".json") { times.note(lifeAt: object.stored) }
            }
            guard path[2] == "timelines" else { continue }
            let words = path[3].split(separator: ".")
            guard let id = words.first.flatMap({ TimelineID($0) }) else { continue }
            if words.last == "deleted" {
                times.deleted[id] = object.stored
            } else if words.last == "promoted" {
                let found = try decode(Promotion.self, of: object, into: &notes)
                if let found, found.timeline == id { notes.promotions.insert(found) }
                times.promoted[id] = object.stored
            } else {
                times.note(objectOf: id.uid, at: object.stored)
                notes.listed.insert(id)
            }
            guard words.count == 3, let number = Int32(words[1]).map(Int.init) else { continue }
            if words[2] == "resumed" { notes.resumed[id] = max(number, notes.resumed[id] ?? 0) }
            if words[2] == "takeover",
                let found = try decode(Takeover.self, of: object, into: &notes),
                found.timeline == id, found.number == number
            {
                notes.takeovers.insert(found)
            }
        }
        for (uid, last) in notes.heartbeats.sorted(by: { $0.key < $1.key }) {
            // A deletion is announced again if another store has failed.
            for number in (max(1, last - Self.keptHeartbeats + 1)...last).reversed() {
                let name = heartbeatName(number, of: uid)
                let found = try decode(Heartbeat.self, at: name)
                if number == last { notes.lastHeartbeats[uid] = found }
                guard found?.state == .deleted else {
                    notes.lastSigns[uid] = found
                    if found != nil, let time = heartbeatTimes[name] { times.note(lifeAt: time) }
                    break
                }
                notes.deleted.insert(uid)
            }
        }
        notes.times = [times]
        return notes
    }
}
