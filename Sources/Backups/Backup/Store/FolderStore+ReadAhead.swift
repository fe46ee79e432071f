import Dispatch
import Synchronization

extension FolderStore {
    /// A share may be as distant as a bucket.
    package func startRead(_ name: String, limit: Int) -> (any StartedRead)? {
        guard let offload else { return nil }
        let started = BackgroundRead(store: self, name: name)
        offload {
            let bytes = try? read(name, atMost: limit)
            started.bytes.withLock { $0 = bytes }
            started.ended.signal()
        }
        return started
    }
}

private final class BackgroundRead: StartedRead, Sendable {
    private let store: FolderStore
    private let name: String
    /// Nil if the file is larger than the limit, or could not be read.
    let bytes = Mutex<[UInt8]?>(nil)
    let ended = DispatchSemaphore(value: 0)

    init(store: FolderStore, name: String) { (self.store, self.name) = (store, name) }

    func finish(_ receive: ([UInt8]) -> Bool) throws(StoreError) -> Bool {
        ended.wait()
        if let whole = bytes.withLock({ $0.take() }) {
            _ = receive(whole)
        } else {
            // This reports the error, if there is one.
            try store.read(name, receive)
        }
        return false
    }
}
