import Encoding

/// Why a keyspace cannot be opened on a backend.
package enum KeyspaceError: Error, Hashable, Sendable, CustomStringConvertible {
    case backend(BackendError)
    case corrupt(bucket: Bucket, key: [UInt8], reason: String)

    package var description: String {
        switch self {
        case .backend(let error): error.description
        case .corrupt(let bucket, let key, let reason):
            "keyspace: bucket \(bucket.rawValue), key \(hexadecimal(key.prefix(64))): \(reason)"
        }
    }
}
