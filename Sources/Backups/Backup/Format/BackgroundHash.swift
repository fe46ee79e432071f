import Cryptography
import Dispatch
import Synchronization

/// Computes a SHA-256 on another thread. Without CPU support for it, the hash takes longer than
/// decompressing and writing the same bytes.
final class BackgroundHash: Sendable {
    private let hash = Mutex(SHA256())
    private let queue = DispatchQueue(label: "sha256")
    /// Limits the pieces that wait in memory.
    private let room = DispatchSemaphore(value: 32)

    func update(data: [UInt8]) {
        room.wait()
        queue.async { [self] in
            hash.withLock { $0.update(data: data) }
            room.signal()
        }
    }

    func finalize() -> [UInt8] {
        queue.sync { hash.withLock { $0.finalize() } }
    }
}
