import ClusterAPI
import Cryptography
import DiskIO
import Encoding
import FoundationEssentials

/// Passes temporary credentials from one job to the next, in files that only the owner can read.
/// A file that cannot be read or written only costs a request, so that is no error.
package final class SavedCredentials {
    /// The environment variable that names the cache directory. If it is unset, nothing is saved.
    package static let directoryVariable = "ETCD_OPERATOR_CREDENTIAL_CACHE"
    static let renewalMargin = Duration.seconds(300)

    private let directory: String?
    private let disk: any Disk
    private let now: () -> Timestamp
    /// The file of the credentials in use.
    private var path: String?
    private var isRefused = false

    init(on disk: any Disk, variable: (String) -> String?, now: @escaping () -> Timestamp) {
        directory = variable(Self.directoryVariable)
        self.disk = disk
        self.now = now
    }

    /// The saved credentials, or new ones if those are about to expire.
    ///
    /// - Parameter identity: Everything that decides whose credentials `fetch` returns.
    func current<Value: Codable>(
        of identity: [String?],
        expiry: (Value) -> Timestamp?,
        fetch: () throws(StoreError) -> Value
    ) throws(StoreError) -> Value {
        guard let directory, !directory.isEmpty else { return try fetch() }
        let file = "\(directory)/\(hexadecimal(SHA256.hash(data: encodedAsJSON(identity))))"
        let isFirstUse = path == nil
        path = file
        var saved: Value?
        if !isRefused, let bytes = try? disk.read(file, maxSize: 1 << 20) {
            saved = try? JSONDecoder().decode(Value.self, from: Data(bytes))
        }
        let remaining = saved.flatMap(expiry)?.since(now()) ?? .zero
        if let saved, remaining > Self.renewalMargin { return saved }
        do throws(StoreError) {
            let value = try fetch()
            if expiry(value) != nil {
                // A job that outlives its cluster must not bring that cluster's directory back.
                if (try? disk.status(Path.parent(of: directory))) != nil {
                    try? disk.createDirectory(directory)
                }
                try? disk.replace(file, with: encodedAsJSON(value), isDurable: false)
            }
            return value
        } catch {
            // After the first use, `CredentialCache` bridges the outage and spaces the attempts.
            guard isFirstUse, let saved, remaining > .zero else { throw error }
            return saved
        }
    }

    /// Drops the credentials in use, after the store has refused them.
    func discard() {
        isRefused = true
        if let path { try? disk.remove(path) }
    }
}
