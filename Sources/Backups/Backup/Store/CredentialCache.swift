import ClusterAPI
import DiskIO
import Encoding

/// Keeps a store's credentials until shortly before they expire, or until the store rejects them.
final class CredentialCache<Value> {
    private static var renewalRetryInterval: Duration { .seconds(30) }

    /// The on-disk cache through which temporary credentials are fetched.
    let saved: SavedCredentials
    private let now: () -> Timestamp
    private(set) var value: Value?
    private var expiry: Timestamp?
    /// When to renew `value`; if nil, only after `expire`.
    private var renewalTime: Timestamp?

    init(on disk: any Disk, variable: (String) -> String?, now: @escaping () -> Timestamp) {
        saved = SavedCredentials(on: disk, variable: variable, now: now)
        self.now = now
    }

    func current(
        find: () throws(StoreError) -> (value: Value, expiry: Timestamp?)
    ) throws(StoreError) -> Value {
        if let value {
            guard let renewalTime, renewalTime <= now() else { return value }
        }
        do throws(StoreError) {
            let found = try find()
            (value, expiry) = (found.value, found.expiry)
            renewalTime = expiry?.advanced(by: .zero - SavedCredentials.renewalMargin)
            return found.value
        } catch {
            // A failed renewal matters only once the old credentials have expired.
            guard let value, let expiry, now() < expiry else {
                throw StoreError(error.kind, error.description, cause: .credentials)
            }
            renewalTime = min(expiry, now().advanced(by: Self.renewalRetryInterval))
            return value
        }
    }

    /// Makes the next call of `current` look the credentials up again. False if there are none.
    func expire() -> Bool {
        renewalTime = Timestamp(seconds: 0)
        saved.discard()
        return value != nil
    }
}

/// Trims environment variables, and treats empty ones as unset. Values from a Secret or an
/// environment file often end with a line break.
func ignoringBlanks(_ variable: @escaping (String) -> String?) -> (String) -> String? {
    { name in
        let value = trimmed(variable(name) ?? "")
        return value.isEmpty ? nil : value
    }
}

extension Disk {
    /// The text of a file with keys or a token, without surrounding whitespace.
    func credentials(at path: String, remedy: String) throws(StoreError) -> String {
        trimmed(try text(at: path, maxSize: 1 << 20, remedy: remedy))
    }

    /// - Parameter remedy: For a file that cannot be read.
    func text(at path: String, maxSize: Int, remedy: String) throws(StoreError) -> String {
        let bytes: [UInt8]
        do throws(DiskError) {
            bytes = try read(path, maxSize: maxSize)
        } catch {
            throw StoreError(.misconfigured, error.description, remedy: remedy)
        }
        do throws(TextEncodingError) {
            return try decodedText(bytes)
        } catch {
            throw StoreError(.misconfigured, "\(path): \(error)", remedy: TextEncodingError.remedy)
        }
    }
}
