package import ClusterAPI
package import DiskIO

/// A read that a store has begun in the background. Releasing it cancels the request.
package protocol StartedRead {
    /// Does what `ObjectStore.read` does, with the started request as its first attempt. Call this
    /// at most once.
    ///
    /// - Returns: Whether that attempt was throttled, dropped or kept waiting.
    func finish(_ receive: ([UInt8]) -> Bool) throws(StoreError) -> Bool
}

/// A view of a store for a job that reads known objects in order. It requests the next ones early,
/// because a distant store takes far longer to respond than a small object takes to use.
///
/// Retries and errors stay with the read that the job asks for, so they are the store's own.
package final class ReadAheadStore: ObjectStore {
    package static let maxRequests = 32
    /// Limits memory. A larger object is not read ahead.
    package static let maxBytes = 4 << 20
    /// After throttling has halved the window, it grows by one request for this many reads.
    private static let readsPerStep = 16
    /// The same at the size that was throttled, because each such try may cost a pause.
    private static let readsPerProbe = 512

    private let store: any ObjectStore
    private let count: Int
    private let object: (Int) -> (name: String, bytes: Int)
    /// The index of the next object that the job is expected to read.
    private var position = 0
    /// The objects from `position` on. A read is nil if the store has not started it.
    private var window: [(name: String, bytes: Int, read: (any StartedRead)?)] = []
    private var limit = maxRequests
    /// The size of the window when it was last throttled.
    private var throttledAt = Int.max
    private var readsSinceStep = 0
    /// The requests before this index were sent before the window last narrowed.
    private var narrowedUpTo = 0
    /// Whether the last read has succeeded.
    private var hasSucceeded = false

    /// - Parameter object: Returns an object's name, and how many of its bytes the job needs. The
    ///   job may skip objects.
    package init(
        _ store: any ObjectStore,
        count: Int,
        object: @escaping (Int) -> (name: String, bytes: Int)
    ) {
        (self.store, self.count, self.object) = (store, count, object)
    }

    package func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        let started = window.firstIndex { $0.name == name }.map { position + $0 }
        guard let index = started ?? (position..<count).first(where: { object($0).name == name })
        else { return try store.read(name, receive) }
        window.removeFirst(min(index - position, window.count))
        position = index
        // A dead store gets one request at a time.
        if hasSucceeded { fillWindow() }
        let read = window.isEmpty ? nil : window.removeFirst().read
        position += 1
        hasSucceeded = false
        if let read {
            adapt(isThrottled: try read.finish(receive))
        } else {
            try store.read(name, receive)
            adapt(isThrottled: false)
        }
        hasSucceeded = true
    }

    private func fillWindow() {
        // One request is not worth another connection.
        if window.isEmpty {
            guard limit > 1, position + 1 < count,
                object(position).bytes <= Self.maxBytes - object(position + 1).bytes
            else { return }
        }
        var bytes = window.reduce(0) { $0 + $1.bytes }
        while window.count < limit, position + window.count < count {
            let next = object(position + window.count)
            guard next.bytes <= Self.maxBytes - bytes else { return }
            bytes += next.bytes
            window.append((next.name, next.bytes, store.startRead(next.name, limit: next.bytes)))
        }
    }

    private func adapt(isThrottled: Bool) {
        if isThrottled, position > narrowedUpTo {
            (throttledAt, narrowedUpTo) = (max(limit, 2), position + window.count)
            (limit, readsSinceStep) = (max(limit / 2, 1), 0)
        } else if !isThrottled, limit < Self.maxRequests {
            readsSinceStep += 1
            let isProbe = limit + 1 == throttledAt
            guard readsSinceStep >= (isProbe ? Self.readsPerProbe : Self.readsPerStep) else {
                return
            }
            (limit, readsSinceStep) = (limit + 1, 0)
        }
    }

    package var place: String { store.place }

    package func list(_ folder: String) throws(StoreError) -> [StoredObject] {
        try store.list(folder)
    }

    package func page(_ request: ListRequest) throws(StoreError) -> ObjectPage {
        try store.page(request)
    }

    package func store(_ file: any DiskFile, as name: String, progress: (Int64) -> Void)
        throws(StoreError)
    {
        try store.store(file, as: name, progress: progress)
    }

    package func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> CreateResult {
        try store.create(name, bytes)
    }

    package func remove(_ name: String) throws(StoreError) { try store.remove(name) }

    package func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError) {
        try store.abandonUploads(folder, before: limit)
    }
}

extension BackupSeries {
    /// This series, for a job that fetches these segments in order.
    ///
    /// - Parameter limit: How many bytes of each segment the job reads, at most.
    package func readingAhead(_ segments: [DeltaObject], limit: Int = .max) -> BackupSeries {
        // A standby's few new segments are not worth more connections.
        guard segments.count > 4 else { return self }
        return wrappingStores { store in
            ReadAheadStore(store, count: segments.count) { index in
                (name(of: segments[index]), min(Int(clamping: segments[index].size), limit))
            }
        }
    }
}
