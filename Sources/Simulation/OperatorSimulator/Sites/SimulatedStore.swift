import Backup
import ClusterAPI
import DiskIO
import SimulationKit
import StateFiles

/// The objects of one backup store, which all sites reach.
final class Bucket {
    struct Object {
        let bytes: [UInt8]
        let storedAt: Int
    }

    let path: String
    unowned let world: SiteWorld
    var objects: [String: Object] = [:]
    /// The end of the last outage, in microseconds. It may lie ahead.
    var downUntil = -1
    /// When it last lost a segment.
    var lostSegmentAt: Int?
    /// The manifests of full backups, by object name.
    private(set) var manifests: [String: Backup] = [:]

    init(_ path: String, in world: SiteWorld) {
        self.path = path
        self.world = world
    }

    func add(_ bytes: [UInt8], as name: String) {
        let isSegment = DeltaObject(name: name, size: 0) != nil
        objects[name] = Object(bytes: bytes, storedAt: world.stage.now)
        if isSegment { world.stage.count(.segmentStored) }
        guard name.contains("/full-"), name.hasSuffix(".json") else { return }
        manifests[name] = try? JSON.decode(Backup.self, from: bytes)
        if path == SiteSpec.secondStore { world.stage.count(.secondStoreWritten) }
    }

    /// The backups of one cluster that were stored by a time and that retention has not deleted.
    func backups(of clusterID: UInt64, asOf time: Int) -> [Backup] {
        manifests.sorted { $0.key < $1.key }.compactMap { name, backup in
            guard backup.clusterID == String(clusterID, radix: 16), backup.cause != .safety,
                objects[name]?.storedAt ?? .max <= time,
                objects[name.dropLast(4) + "deleted"] == nil
            else { return nil }
            return backup
        }
    }

    /// The last revision of a cluster that this store could bring back at a time. It is worked out
    /// from the objects, independently of the operator's code.
    func reach(of clusterID: UInt64, asOf time: Int) -> Int64? {
        let full = backups(of: clusterID, asOf: time).max { $0.revision < $1.revision }
        guard let full else { return nil }
        return reach(of: full.lineage, from: full.revision, asOf: time)
    }

    func reach(of lineage: String, from revision: Int64, asOf time: Int) -> Int64 {
        segments(of: lineage, asOf: time).reduce(revision) { reached, segment in
            segment.first <= reached + 1 ? max(reached, segment.last) : reached
        }
    }

    /// The last revision of a timeline that was stored by a time, even beyond a gap.
    func lastSaved(of timeline: TrueTimeline, asOf time: Int) -> Int64? {
        let fulls = backups(of: timeline.clusterID, asOf: time).map(\.revision)
        return (fulls + segments(of: timeline.lineage, asOf: time).map(\.last)).max()
    }

    func hasOrigin(of timeline: TrueTimeline, asOf time: Int) -> Bool {
        objects["default/world/timelines/\(timeline.lineage)"]?.storedAt ?? .max <= time
    }

    func segments(of lineage: String, asOf time: Int) -> [DeltaObject] {
        let names = objects.filter { $0.value.storedAt <= time && $0.key.contains(lineage) }.keys
        let found = names.compactMap { DeltaObject(name: $0, size: 0) }
        return found.filter { $0.lineage == lineage }.sorted { $0.fileName < $1.fileName }
    }
}

/// A bucket as one process reaches it.
struct SimulatedStore: ObjectStore {
    let bucket: Bucket
    let process: OperatorRun

    var place: String { bucket.path }

    private func connect() throws(StoreError) {
        guard process.isDead || bucket.world.stage.now < bucket.downUntil else { return }
        throw StoreError(.unavailable, "\(place) does not respond")
    }

    func list(_ folder: String) throws(StoreError) -> [StoredObject] {
        try connect()
        let prefix = folder.hasSuffix("/") ? folder : folder + "/"
        let found = bucket.objects.filter { $0.key.utf8.starts(with: prefix.utf8) }
        return found.sorted { $0.key < $1.key }.map { name, object in
            let time = SiteWorld.wallTime(object.storedAt)
            return StoredObject(name: name, size: Int64(object.bytes.count), stored: time)
        }
    }

    func store(_ file: any DiskFile, as name: String, progress: (Int64) -> Void) throws(StoreError)
    {
        try connect()
        let bytes = try onDisk { () throws(DiskError) in
            try file.read(at: 0, count: Int(try file.size()))
        }
        bucket.add(bytes, as: name)
    }

    func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> Creation {
        try connect()
        guard bucket.objects[name] == nil else { return .refused }
        bucket.add(bytes, as: name)
        return .made
    }

    func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        try connect()
        guard let object = bucket.objects[name] else {
            throw StoreError(.notFound, "\(place)/\(name) does not exist")
        }
        _ = receive(object.bytes)
    }

    func remove(_ name: String) throws(StoreError) {
        try connect()
        bucket.objects[name] = nil
    }

    /// Uploads are atomic, so none is left over.
    func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError) {
        try connect()
    }
}
