import ClusterAPI
import Cryptography
import Encoding

/// The format of encrypted objects (AES-256-GCM):
///
///     8 bytes    ETCDSEAL
///     1 byte     version, 1
///     8 bytes    ID of the key that encrypts the next field
///     60 bytes   the object's own random key: nonce (12), key (32), tag (16)
///     frames     1 MiB each, the last possibly shorter, each followed by its tag (16)
///
/// A frame's nonce is a byte that is 1 for the last frame, three zeros, and the zero-based frame
/// number in eight bytes, big-endian. The object's identity (`context`) is the associated data
/// throughout, so an object that was substituted, truncated or reassembled fails to decrypt.
enum EncryptionFormat {
    static let magic = Array("ETCDSEAL".utf8)
    static let version: UInt8 = 1
    static let frameBytes = 1 << 20
    static let tagBytes: Int = EncryptionKey.tagBytes
    static let wrappedBytes: Int = EncryptionKey.nonceBytes + EncryptionKey.byteCount + tagBytes
    static let headerBytes = magic.count + 1 + KeyRing.idBytes + wrappedBytes

    static func nonce(_ number: UInt64, isLast: Bool) -> [UInt8] {
        let digits = (0..<8).map { UInt8(truncatingIfNeeded: number >> (56 - 8 * UInt64($0))) }
        let start: [UInt8] = [isLast ? 1 : 0, 0, 0, 0]
        return start + digits
    }
}

struct StreamEncryptor {
    private let secret: EncryptionKey
    private let context: [UInt8]
    private var number: UInt64 = 0
    private var buffer: [UInt8] = []

    /// The first bytes of the encrypted object.
    let header: [UInt8]

    init(_ key: KeyRing.Key, context: String) {
        self.context = Array(context.utf8)
        let start = EncryptionFormat.magic + [EncryptionFormat.version] + key.id
        let bytes = secureRandomBytes(count: EncryptionKey.byteCount)
        let nonce = secureRandomBytes(count: EncryptionKey.nonceBytes)
        let wrapped = key.secret.encrypt(bytes, nonce: nonce, authenticating: start + self.context)
        secret = EncryptionKey(bytes)
        header = start + nonce + wrapped
    }

    mutating func add(_ bytes: [UInt8]) -> [UInt8] {
        buffer += bytes
        var sealed: [UInt8] = []
        var start = 0
        // The last frame is never empty unless the object is.
        while buffer.count - start > EncryptionFormat.frameBytes {
            sealed += seal(buffer[start..<start + EncryptionFormat.frameBytes], isLast: false)
            start += EncryptionFormat.frameBytes
        }
        buffer.removeFirst(start)
        return sealed
    }

    mutating func finish() -> [UInt8] { seal(buffer[...], isLast: true) }

    private mutating func seal(_ frame: ArraySlice<UInt8>, isLast: Bool) -> [UInt8] {
        let nonce = EncryptionFormat.nonce(number, isLast: isLast)
        number += 1
        return secret.encrypt(Array(frame), nonce: nonce, authenticating: context)
    }
}

struct StreamDecryptor {
    private let ring: KeyRing
    private let context: [UInt8]
    private var secret: EncryptionKey?
    private var number: UInt64 = 0
    private var buffer: [UInt8] = []

    init(_ ring: KeyRing, context: String) {
        self.ring = ring
        self.context = Array(context.utf8)
    }

    mutating func add(_ bytes: [UInt8]) throws(StoreError) -> [UInt8] {
        buffer += bytes
        if secret == nil {
            try checkVersion()
            guard buffer.count >= EncryptionFormat.headerBytes else { return [] }
            secret = try readHeader(Array(buffer[..<EncryptionFormat.headerBytes]))
            buffer.removeFirst(EncryptionFormat.headerBytes)
        }
        var opened: [UInt8] = []
        var start = 0
        let frame = EncryptionFormat.frameBytes + EncryptionFormat.tagBytes
        while buffer.count - start > frame {
            opened += try open(buffer[start..<start + frame], isLast: false)
            start += frame
        }
        buffer.removeFirst(start)
        return opened
    }

    mutating func finish() throws(StoreError) -> [UInt8] { try open(buffer[...], isLast: true) }

    /// Runs before the header is complete, because a newer version may have a shorter one.
    private func checkVersion() throws(StoreError) {
        guard buffer.starts(with: EncryptionFormat.magic),
            let version = buffer.dropFirst(EncryptionFormat.magic.count).first,
            version > EncryptionFormat.version
        else { return }
        throw StoreError(
            tooNew: "its encryption has format \(version), which is newer than the supported "
                + "format \(EncryptionFormat.version)"
        )
    }

    private func readHeader(_ header: [UInt8]) throws(StoreError) -> EncryptionKey {
        let start = EncryptionFormat.magic.count + 1
        guard header.starts(with: EncryptionFormat.magic) else {
            throw StoreError(.damaged, "the object should be encrypted but is not")
        }
        guard header[start - 1] == EncryptionFormat.version else {
            throw StreamDecryptor.altered
        }
        let id = Array(header[start..<start + KeyRing.idBytes])
        guard let key = ring.keys.first(where: { $0.id == id }) else {
            throw StoreError(
                .misconfigured,
                "encryption key \(hexadecimal(id)) not found",
                remedy: "add the key to \(thisRuntime.holder(of: ring.field))"
            )
        }
        let wrapped = header[(start + KeyRing.idBytes)...]
        let known = Array(header[..<(start + KeyRing.idBytes)]) + context
        let nonce = Array(wrapped.prefix(EncryptionKey.nonceBytes))
        let encrypted = Array(wrapped.dropFirst(EncryptionKey.nonceBytes))
        guard let bytes = key.secret.decrypt(encrypted, nonce: nonce, authenticating: known) else {
            throw StreamDecryptor.altered
        }
        return EncryptionKey(bytes)
    }

    private mutating func open(
        _ frame: ArraySlice<UInt8>,
        isLast: Bool
    ) throws(StoreError) -> [UInt8] {
        guard let secret, frame.count >= EncryptionFormat.tagBytes else {
            throw StoreError(.damaged, "the encrypted object is truncated")
        }
        let nonce = EncryptionFormat.nonce(number, isLast: isLast)
        number += 1
        guard let opened = secret.decrypt(Array(frame), nonce: nonce, authenticating: context)
        else { throw StreamDecryptor.altered }
        return opened
    }

    private static let altered = StoreError(
        .damaged,
        "decryption failed: the object was modified or truncated, or belongs to another backup"
    )
}
