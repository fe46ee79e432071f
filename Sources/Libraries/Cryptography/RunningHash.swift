import CCryptography

package typealias SHA256 = RunningHash<SHA256Algorithm>
/// Not collision-resistant: only for the IDs that etcd derives with it.
package typealias SHA1 = RunningHash<SHA1Algorithm>
/// Not collision-resistant: only for the checksums that backup stores verify.
package typealias MD5 = RunningHash<MD5Algorithm>

package protocol HashAlgorithm: Sendable {
    /// OpenSSL's name.
    static var name: String { get }
    static var byteCount: Int { get }
}

package enum SHA256Algorithm: HashAlgorithm {
    package static let name: String = "SHA256"
    package static let byteCount: Int = 32
}

package enum SHA1Algorithm: HashAlgorithm {
    package static let name: String = "SHA1"
    package static let byteCount: Int = 20
}

package enum MD5Algorithm: HashAlgorithm {
    package static let name: String = "MD5"
    package static let byteCount: Int = 16
}

/// The hash of the bytes added so far. It is a value: a copy continues independently.
package struct RunningHash<Algorithm: HashAlgorithm>: Sendable {
    private var state: HashState

    package static var byteCount: Int { Algorithm.byteCount }

    package static func hash(data: [UInt8]) -> [UInt8] {
        var running = Self()
        running.update(data: data)
        return running.finalize()
    }

    package init() {
        state = HashState(algorithm: Algorithm.name)
    }

    package mutating func update(data: [UInt8]) { update(data: data[...]) }

    package mutating func update(data: ArraySlice<UInt8>) {
        if !isKnownUniquelyReferenced(&state) { state = HashState(copying: state) }
        state.update(data)
    }

    /// The digest. More bytes may be added afterwards.
    package func finalize() -> [UInt8] { state.digest(count: Algorithm.byteCount) }
}

/// Sendable because `RunningHash` updates only a state that is not shared.
@safe private final class HashState: @unchecked Sendable {
    private let handle: OpaquePointer

    init(algorithm: String) {
        unsafe handle = ccrypto_hash_new(algorithm)
    }

    init(copying other: HashState) {
        unsafe handle = ccrypto_hash_copy(other.handle)
    }

    deinit { unsafe ccrypto_hash_free(handle) }

    func update(_ bytes: ArraySlice<UInt8>) {
        unsafe bytes.withUnsafeBufferPointer {
            unsafe ccrypto_hash_update(handle, $0.baseAddress, $0.count)
        }
    }

    func digest(count: Int) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        unsafe ccrypto_hash_digest(handle, &bytes, count)
        return bytes
    }
}

/// HMAC (RFC 2104) with SHA-256.
package func hmacSHA256(of message: [UInt8], key: [UInt8]) -> [UInt8] {
    var code = [UInt8](repeating: 0, count: SHA256.byteCount)
    unsafe ccrypto_hmac_sha256(key, key.count, message, message.count, &code)
    return code
}
