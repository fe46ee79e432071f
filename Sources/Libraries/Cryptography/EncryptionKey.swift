import CCryptography

/// An AES-256-GCM key. It is immutable, and its memory is erased when it is released.
@safe package final class EncryptionKey: @unchecked Sendable {
    package static let byteCount: Int = Int(CCRYPTO_KEY_SIZE)
    package static let nonceBytes: Int = Int(CCRYPTO_NONCE_SIZE)
    package static let tagBytes: Int = Int(CCRYPTO_TAG_SIZE)

    private let handle: OpaquePointer

    /// Requires `byteCount` bytes.
    package init(_ bytes: [UInt8]) {
        guard bytes.count == EncryptionKey.byteCount else {
            fatalError("invalid key of \(bytes.count) bytes")
        }
        unsafe handle = ccrypto_key_new(bytes)
    }

    deinit { unsafe ccrypto_key_free(handle) }

    /// Returns the ciphertext followed by its tag. A nonce must never be used twice with one key.
    package func encrypt(
        _ plaintext: [UInt8],
        nonce: [UInt8],
        authenticating associated: [UInt8]
    ) -> [UInt8] {
        checkSize(of: nonce)
        let count = plaintext.count
        var output = [UInt8](repeating: 0, count: count + EncryptionKey.tagBytes)
        let extra = associated.count
        unsafe ccrypto_encrypt(handle, nonce, associated, extra, plaintext, count, &output)
        return output
    }

    /// Reverses `encrypt`. Returns nil if authentication fails.
    package func decrypt(
        _ encrypted: [UInt8],
        nonce: [UInt8],
        authenticating associated: [UInt8]
    ) -> [UInt8]? {
        checkSize(of: nonce)
        let count = encrypted.count - EncryptionKey.tagBytes
        guard count >= 0 else { return nil }
        var output = [UInt8](repeating: 0, count: count)
        let extra = associated.count
        let isValid = unsafe ccrypto_decrypt(
            handle,
            nonce,
            associated,
            extra,
            encrypted,
            count,
            &output
        )
        return isValid ? output : nil
    }

    private func checkSize(of nonce: [UInt8]) {
        guard nonce.count == EncryptionKey.nonceBytes else {
            fatalError("invalid nonce of \(nonce.count) bytes")
        }
    }
}

/// Unpredictable bytes, for keys and nonces.
package func secureRandomBytes(count: Int) -> [UInt8] {
    var bytes = [UInt8](repeating: 0, count: count)
    unsafe ccrypto_random(&bytes, count)
    return bytes
}
