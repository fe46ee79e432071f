import Backup
import ClusterAPI
import DiskIO

/// A view of a store for reading, which includes the segments still queued for upload on this
/// machine.
struct StoreWithLog: ObjectStore {
    let store: any ObjectStore
    let log: LogDirectory
    let cluster: ClusterName

    var place: String { store.place }

    func list(_ folder: String) throws(StoreError) -> [StoredObject] {
        try list(folder, startingWith: "")
    }

    /// The first page has all queued segments, and a later page may repeat some of them.
    func page(_ request: ListRequest) throws(StoreError) -> ObjectPage {
        guard request.token == nil else { return try store.page(request) }
        // List the queue before the store, because a segment leaves the queue only after its
        // upload.
        let waiting = try onDisk { () throws(DiskError) in try log.waiting() }
        let own = waiting.map { part in
            StoredObject(
                name: "\(cluster.namespace)/\(cluster.name)/\(part.timelineName)/\(part.fileName)",
                size: part.size,
                stored: part.time
            )
        }
        let names = Set(own.map(\.name))
        var found = try store.page(request)
        found.objects.removeAll { names.contains($0.name) }
        found.objects += own.filter { request.includes($0.name) }
        return found
    }

    func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        // Prefer the queued copy, because the store may have a partial one.
        if let part = DeltaObject(name: name, size: 0), let bytes = try? log.packed(part) {
            _ = receive(bytes)
        } else {
            try store.read(name, receive)
        }
    }

    func startRead(_ name: String, limit: Int) -> (any StartedRead)? {
        let queued = DeltaObject(name: name, size: 0).flatMap { try? log.packed($0) }
        return queued == nil ? store.startRead(name, limit: limit) : nil
    }

    func store(
        _ file: any DiskFile,
        as name: String,
        progress: (Int64) -> Void
    ) throws(StoreError) {
        try store.store(file, as: name, progress: progress)
    }

    func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> CreateResult {
        try store.create(name, bytes)
    }

    func remove(_ name: String) throws(StoreError) { try store.remove(name) }

    func remove(_ names: [String]) throws(StoreError) { try store.remove(names) }

    func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError) {
        try store.abandonUploads(folder, before: limit)
    }
}
