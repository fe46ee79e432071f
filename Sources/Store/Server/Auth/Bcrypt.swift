import CBcrypt
package import Keyspace

/// Password hashes in the form that etcd stores. Both operations are slow by design, so they must
/// not run on the member's event loop.
package enum Bcrypt {
    package static let costs = 4...31
    package static let defaultCost = 10

    package static func hash(_ password: String, cost: Int) throws(EtcdError) -> [UInt8] {
        let bytes = Array(password.utf8)
        guard bytes.count <= Int(CBCRYPT_PASSWORD_SIZE) else {
            throw EtcdError(code: 2, message: "bcrypt: password length exceeds 72 bytes")
        }
        guard !bytes.contains(0) else {
            throw EtcdError(code: 3, message: "bcrypt: password contains a NUL byte")
        }
        var hash = [UInt8](repeating: 0, count: Int(CBCRYPT_HASH_SIZE))
        guard unsafe cbcrypt_hash(bytes, bytes.count, Int32(cost), &hash) else {
            throw EtcdError(code: 13, message: "bcrypt: libcrypt failed to hash the password")
        }
        return hash
    }

    /// As in etcd, bytes after the first 72 are ignored.
    package static func verify(_ password: String, against hash: [UInt8]) -> Bool {
        let bytes = Array(password.utf8)
        return unsafe cbcrypt_verify(bytes, bytes.count, hash, hash.count)
    }
}
