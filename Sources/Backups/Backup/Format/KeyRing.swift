import ClusterAPI
import Cryptography
package import DiskIO
import Encoding
import FoundationEssentials

/// The encryption keys for backups, read from a file with one key per line: 32 random bytes in
/// Base64, as `openssl rand -base64 32` prints them. The first key encrypts and all keys decrypt,
/// so a key is rotated by adding a new one at the top.
package struct KeyRing: Sendable {
    struct Key: Sendable {
        let secret: EncryptionKey
        /// Identifies the key without revealing it.
        let id: [UInt8]

        var name: String { hexadecimal(id) }
    }

    static let idBytes = 8
    let keys: [Key]

    /// No keys: new backups are not encrypted, and encrypted ones cannot be read.
    package static let none = KeyRing(keys: [])

    package func has(_ keyID: String) -> Bool { keys.contains { $0.name == keyID } }

    package var isEmpty: Bool { keys.isEmpty }

    /// The ID of the key that encrypts; nil if there are no keys.
    package var sealingKey: String? { keys.first?.name }

    /// See `RuntimeKind.field`.
    let field: String

    private init(keys: [Key]) { (self.keys, field) = (keys, ClusterSpec.Backup.ownKeyField) }

    package init(
        readingFrom path: String,
        on disk: any Disk,
        field: String = ClusterSpec.Backup.ownKeyField
    ) throws(StoreError) {
        let text = try disk.text(
            at: path,
            maxSize: 64 << 10,
            remedy: "check \(thisRuntime.field(field))"
        )
        let source = thisRuntime.secret(at: path, of: field)
        var keys: [Key] = []
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (number, line) in lines.enumerated() {
            let line = line.filter { !$0.isWhitespace }
            if line.isEmpty || line.hasPrefix("#") { continue }
            guard let secret = Data(base64Encoded: line), secret.count == 32 else {
                throw StoreError(
                    .misconfigured,
                    "\(source):\(number + 1): not a base64-encoded 32-byte key",
                    remedy: "generate a key with `openssl rand -base64 32`"
                )
            }
            let sum = SHA256.hash(data: Array("etcd-operator backup key ".utf8) + [UInt8](secret))
            let id = Array(sum.prefix(KeyRing.idBytes))
            keys.append(Key(secret: EncryptionKey([UInt8](secret)), id: id))
        }
        guard !keys.isEmpty else {
            throw StoreError(
                .misconfigured,
                "\(source) contains no encryption key",
                remedy: "generate a key with `openssl rand -base64 32`"
            )
        }
        (self.keys, self.field) = (keys, field)
    }
}
