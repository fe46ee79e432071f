package import Backup
package import ClusterAPI
package import DiskIO
import Dispatch
import Synchronization

/// One of two stores. It is opened on first use and called on a thread of its own, so that a store
/// which is missing or hangs, such as a dead NFS mount, fails without blocking the other.
package final class TimedStore: ObjectStore, @unchecked Sendable {  // `queue` guards `opened`
    package let place: String
    private let timeout: Duration
    private let open: @Sendable () throws(StoreError) -> any ObjectStore
    private let queue = DispatchQueue(label: "backup-store")
    private var opened: (any ObjectStore)?
    /// Calls that timed out and have not returned. While there is one, new calls fail at once.
    private let stalled = Mutex(0)

    /// - Parameter timeout: How long a call may make no progress.
    package init(
        place: String,
        timeout: Duration,
        open: @escaping @Sendable () throws(StoreError) -> any ObjectStore
    ) {
        self.place = place
        self.timeout = timeout
        self.open = open
    }

    package func list(_ folder: String) throws(StoreError) -> [StoredObject] {
        try call { store, _ throws(StoreError) in try store.list(folder) }
    }

    package func page(_ request: ListRequest) throws(StoreError) -> ObjectPage {
        try call { store, _ throws(StoreError) in try store.page(request) }
    }

    package func store(
        _ file: any DiskFile,
        as name: String,
        progress: (Int64) -> Void
    ) throws(StoreError) {
        try call { store, report throws(StoreError) in
            try store.store(file, as: name) { _ = report(Progress(stored: $0)) }
        } onProgress: { step in
            progress(step.stored)
            return true
        }
    }

    package func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> CreateResult {
        try call { store, _ throws(StoreError) in try store.create(name, bytes) }
    }

    package func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        try call { store, report throws(StoreError) in
            try store.read(name) { report(Progress(piece: $0)) }
        } onProgress: { step in
            receive(step.piece)
        }
    }

    package func startRead(_ name: String, limit: Int) -> (any StartedRead)? {
        // A store that fails here fails again in `read`, which reports it.
        let started: TimedRead? = try? call { [self] store, _ throws(StoreError) in
            store.startRead(name, limit: limit).map { TimedRead($0, in: self) }
        }
        return started
    }

    private final class TimedRead: StartedRead, Sendable {
        /// Unchecked because `read` is used and released only on the store's queue.
        private final class Holder: @unchecked Sendable {
            var read: (any StartedRead)?
        }

        private let holder = Holder()
        private let owner: TimedStore

        init(_ read: any StartedRead, in owner: TimedStore) {
            holder.read = read
            self.owner = owner
        }

        deinit { owner.queue.async { [holder] in holder.read = nil } }

        func finish(_ receive: ([UInt8]) -> Bool) throws(StoreError) -> Bool {
            try owner.call { [holder] _, report throws(StoreError) in
                try holder.read?.finish { report(Progress(piece: $0)) } ?? false
            } onProgress: { step in
                receive(step.piece)
            }
        }
    }

    package func remove(_ name: String) throws(StoreError) {
        try call { store, _ throws(StoreError) in try store.remove(name) }
    }

    package func remove(_ names: [String]) throws(StoreError) {
        // In batches, so that a long list does not look like a hang.
        for start in stride(from: 0, to: names.count, by: 1000) {
            let batch = Array(names[start...].prefix(1000))
            try call { store, _ throws(StoreError) in try store.remove(batch) }
        }
    }

    package func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError) {
        try call { store, _ throws(StoreError) in try store.abandonUploads(folder, before: limit) }
    }

    private struct Progress: Sendable {
        var stored: Int64 = 0
        var piece: [UInt8] = []
    }

    /// The exchange between a caller and the store's thread, which take turns.
    private final class Call<Value: Sendable>: Sendable {
        struct State {
            var progress = Progress()
            var result: Result<Value, StoreError>?
            var continues = true
            var isAbandoned = false
        }

        let state = Mutex(State())
        let callerTurn = DispatchSemaphore(value: 0)
        let storeTurn = DispatchSemaphore(value: 0)

        /// Hands progress to the caller, and returns whether to continue.
        func report(_ progress: Progress) -> Bool {
            if state.withLock({ $0.isAbandoned }) { return false }
            state.withLock { $0.progress = progress }
            callerTurn.signal()
            storeTurn.wait()
            return state.withLock { $0.continues && !$0.isAbandoned }
        }
    }

    private func call<Value: Sendable>(
        _ body:
            @escaping @Sendable (any ObjectStore, (Progress) -> Bool) throws(StoreError) -> Value,
        onProgress: (Progress) -> Bool = { _ in true }
    ) throws(StoreError) -> Value {
        guard stalled.withLock({ $0 }) == 0 else { throw timedOut }
        let call = Call<Value>()
        queue.async { [self] in
            let result: Result<Value, StoreError>
            do throws(StoreError) {
                let store = if let opened { opened } else { try open() }
                opened = store
                result = .success(try body(store, call.report))
            } catch {
                result = .failure(error.naming(place))
            }
            call.state.withLock { state in
                state.result = result
                if state.isAbandoned { stalled.withLock { $0 -= 1 } }
            }
            call.callerTurn.signal()
        }
        let limit = DispatchTimeInterval.milliseconds(Int(timeout / .milliseconds(1)))
        while true {
            let isLate = call.callerTurn.wait(timeout: .now() + limit) == .timedOut
            let state = call.state.withLock { state in
                if isLate, state.result == nil {
                    state.isAbandoned = true
                    stalled.withLock { $0 += 1 }
                }
                return state
            }
            if let result = state.result { return try result.get() }
            defer { call.storeTurn.signal() }
            if isLate { throw timedOut }
            let continues = onProgress(state.progress)
            call.state.withLock { $0.continues = continues }
        }
    }

    private var timedOut: StoreError {
        StoreError(.unavailable, "\(place) has not responded for \(timeout.approximateText)")
    }
}
