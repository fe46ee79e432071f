import Adapters
import Backup
import ClusterAPI
import ClusterModel
import DiskIO
import SimulationKit

/// A simulated backup store, shared by all sites.
final class Bucket {
    struct Object {
        let bytes: [UInt8]
        /// The simulation time of the upload.
        let storedAt: Int
        /// The upload time by the store's clock.
        let stamp: Timestamp
        /// `SiteWorld.day` at the upload.
        let day: Int
        unowned let writer: Site
    }

    let path: String
    unowned let world: SiteWorld
    private(set) var objects: [String: Object] = [:]
    var wallOffset: Duration
    /// The end of the latest outage in microseconds, possibly in the future.
    var downUntil = -1
    /// When it last lost a segment.
    var lostSegmentAt: Int?
    /// The manifests of full backups, by object name.
    private(set) var manifests: [String: Backup] = [:]
    /// The segments of each timeline, in order of their names.
    private var logs: [String: [(name: String, segment: DeltaObject, storedAt: Int)]] = [:]
    /// The ownership decisions that have reached this store.
    var decisions: [OwnershipDecision] = []
    /// The bytes that fit; nil for no limit.
    var capacity: Int?

    init(_ path: String, in world: SiteWorld) {
        self.path = path
        self.world = world
        wallOffset = world.drawSkew()
    }

    var isDown: Bool { world.stage.now < downUntil }

    var usedBytes: Int { objects.values.reduce(0) { $0 + $1.bytes.count } }

    fileprivate func checkRoom(for bytes: [UInt8]) throws(StoreError) {
        guard let capacity, !bytes.isEmpty, usedBytes + bytes.count > capacity else { return }
        throw StoreError(.full, "\(path) is full")
    }

    func add(_ bytes: [UInt8], as name: String, from site: Site) {
        let now = world.stage.now
        let folder = name.split(separator: "/").dropFirst(2).first
        if folder == "heartbeats", site.bug == .dropsLastHeartbeat, site.spec.isStopped { return }
        if folder == "heartbeats", site.spec.isStopped, world.primary.predecessor === site {
            site.count(.stopAnnouncedAfterSwitchover, if: world.standby?.followed === site)
        }
        if folder?.hasPrefix("clock-") == true, site.bug == .dropsClock { return }
        if name.hasSuffix(".deleted") { site.checkExpiry(of: name, in: self) }
        remove(name)
        let stamp = Timestamp.simulationStart.advanced(by: .microseconds(now)).advanced(
            by: wallOffset
        )
        objects[name] = Object(
            bytes: bytes,
            storedAt: now,
            stamp: stamp,
            day: world.day,
            writer: site
        )
        world.stage.note(folder == "timelines" ? .answer : .write, -1) {
            let shown = folder == "heartbeats" || folder == "timelines" ? bytes : []
            let content = String(decoding: shown.filter { $0 > 32 }, as: UTF8.self)
            return "site \(site.name): stores \(path)/\(name) \(content)"
        }
        if folder == "timelines" {
            // A cluster that started empty has no data to offer before its first backup.
            if site.source != nil { learn(of: site) }
        } else if world.abandonedObjects.contains(name) {
            return
        } else if let segment = DeltaObject(name: name, size: 0) {
            world.stage.count(.segmentStored)
            let index = logs[segment.timelineName]?.lastIndex { $0.name < name } ?? -1
            logs[segment.timelineName, default: []].insert((name, segment, now), at: index + 1)
            site.checkHistory(of: segment, in: self)
            site.countUpload(of: segment, to: self)
        } else if name.contains("/full-"), name.hasSuffix(".json"),
            let backup = try? JSON.decode(Backup.self, from: bytes)
        {
            manifests[name] = backup
            if backup.cause == .safety { site.safetyRevisions[backup.clusterID] = backup.revision }
            learn(of: site)
            site.checkHistory(of: backup, in: self)
            if path == SiteSpec.secondStore { world.stage.count(.secondStoreWritten) }
        }
    }

    private func learn(of site: Site) {
        guard !decisions.contains(where: { $0.site === site }) else { return }
        decisions.append(
            OwnershipDecision(site: site, madeAt: site.foundedAt, toldAt: world.stage.now)
        )
    }

    func remove(_ name: String) {
        if objects.removeValue(forKey: name) != nil { discount(name) }
    }

    /// Stops counting the object as saved data.
    private func discount(_ name: String) {
        manifests[name] = nil
        guard let segment = DeltaObject(name: name, size: 0) else { return }
        logs[segment.timelineName]?.removeAll { $0.name == name }
    }

    /// After a revert, discounts the timeline's backups and segments beyond `revision`, which
    /// belong to the abandoned branch.
    func abandon(_ timelineName: String, after revision: Int64) {
        let fulls = manifests.filter {
            $0.value.timelineName == timelineName && $0.value.revision > revision
        }
        let log = (logs[timelineName] ?? []).filter { $0.segment.last > revision }
        for name in Array(fulls.keys) + log.map(\.name) {
            world.abandonedObjects.insert(name)
            discount(name)
        }
    }

    /// A cluster's backups that were stored by `time` and not deleted by retention, newest last.
    /// Their names come from a wall clock and cannot be used for ordering.
    func backups(of clusterID: UInt64, asOf time: Int) -> [Backup] {
        let id = String(clusterID, radix: 16)
        var found: [(backup: Backup, rank: (Int64, Int, String))] = []
        for (name, backup) in manifests where backup.clusterID == id && backup.cause != .safety {
            guard let storedAt = objects[name]?.storedAt, storedAt <= time,
                objects[name.dropLast(4) + "deleted"] == nil
            else { continue }
            found.append((backup, (backup.revision, storedAt, name)))
        }
        return found.sorted { $0.rank < $1.rank }.map(\.backup)
    }

    /// The last revision of a cluster that could be restored from this store at `time`. Computed
    /// from the objects, independently of the operator's code.
    func reach(of clusterID: UInt64, asOf time: Int) -> Int64? {
        guard let full = backups(of: clusterID, asOf: time).last else { return nil }
        return reach(of: full.timelineName, from: full.revision, asOf: time)
    }

    func reach(of timelineName: String, from revision: Int64, asOf time: Int) -> Int64 {
        segments(of: timelineName, asOf: time).reduce(revision) { reached, segment in
            segment.first <= reached + 1 ? max(reached, segment.last) : reached
        }
    }

    /// The last revision of a timeline that was stored by a time, even beyond a gap.
    func lastSaved(of timeline: TrueTimeline, asOf time: Int) -> Int64? {
        let fulls = backups(of: timeline.clusterID, asOf: time).map(\.revision)
        return (fulls + segments(of: timeline.timelineName, asOf: time).map(\.last)).max()
    }

    func hasOrigin(of timeline: TrueTimeline, asOf time: Int) -> Bool {
        guard let name = world.owner(of: timeline.timelineName)?.machine.name else { return false }
        return objects["\(name)/timelines/\(timeline.timelineName)"]?.storedAt ?? .max <= time
    }

    func segments(of timelineName: String, asOf time: Int) -> [DeltaObject] {
        (logs[timelineName] ?? []).filter { $0.storedAt <= time }.map(\.segment)
    }
}

/// One process's connection to a bucket.
struct SimulatedStore: ObjectStore {
    let bucket: Bucket
    unowned let site: Site
    let process: OperatorRun

    var place: String { bucket.path }

    /// A replica shows each object late, and cannot be written.
    private var isReplica: Bool {
        site.replicaDelay > 0 && site.machine.record?.activity.isStandby != false
    }

    private func connect() throws(StoreError) {
        guard process.isDead || bucket.isDown else { return }
        throw StoreError(.unavailable, "\(place) does not respond")
    }

    func list(_ folder: String) throws(StoreError) -> [StoredObject] {
        try connect()
        let prefix = folder.hasSuffix("/") ? folder : folder + "/"
        var found: [StoredObject] = []
        for (name, object) in bucket.objects
        where name.utf8.starts(with: prefix.utf8) && !hides(object) {
            if site.bug == .hidesMarker, name.hasSuffix(".promoted"), object.writer !== site {
                continue
            }
            let size = Int64(object.bytes.count)
            found.append(StoredObject(name: name, size: size, stored: object.stamp))
        }
        return found.sorted { $0.name < $1.name }
    }

    private func hides(_ object: Bucket.Object) -> Bool {
        if isReplica, object.storedAt > bucket.world.stage.now - site.replicaDelay { return true }
        return switch site.bug {
        case .hidesSuccessor: object.writer !== site && object.writer.source != nil
        case .hidesForgotten: site.forgottenTime?.contains(object.storedAt) == true
        default: false
        }
    }

    func store(_ file: any DiskFile, as name: String, progress: (Int64) -> Void) throws(StoreError)
    {
        try connect()
        let bytes = try onDisk { () throws(DiskError) in
            try file.read(at: 0, count: Int(try file.size()))
        }
        try bucket.checkRoom(for: bytes)
        bucket.add(bytes, as: name, from: site)
    }

    func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> CreateResult {
        try connect()
        if isReplica { throw StoreError(.denied, "\(place) is a read-only replica") }
        guard bucket.objects[name] == nil else { return .refused }
        try bucket.checkRoom(for: bytes)
        bucket.add(bytes, as: name, from: site)
        return .made
    }

    func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        try connect()
        guard let object = bucket.objects[name], !isReplica || !hides(object) else {
            throw StoreError(.notFound, "\(place)/\(name) does not exist")
        }
        _ = receive(object.bytes)
    }

    func startRead(_ name: String, limit: Int) -> (any StartedRead)? {
        // One in eight is throttled, which narrows the window.
        let isThrottled = name.utf8.reduce(0) { $0 + Int($1) }.isMultiple(of: 8)
        return EarlyRead(store: self, name: name, isThrottled: isThrottled)
    }

    private struct EarlyRead: StartedRead {
        let store: SimulatedStore
        let name: String
        let isThrottled: Bool

        func finish(_ receive: ([UInt8]) -> Bool) throws(StoreError) -> Bool {
            try store.read(name, receive)
            store.bucket.world.stage.count(.segmentReadAhead)
            return isThrottled
        }
    }

    func remove(_ name: String) throws(StoreError) {
        try connect()
        site.checkRemoval(of: name, from: bucket)
        bucket.remove(name)
    }

    /// Uploads are atomic, so none is left over.
    func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError) {
        try connect()
    }
}
