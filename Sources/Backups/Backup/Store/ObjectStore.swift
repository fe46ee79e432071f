package import ClusterAPI
package import DiskIO

/// A backup store. It holds immutable objects with names such as
/// `default/orders/1f2e-1/full-1.json`.
///
/// Calls block. Data from a store is untrusted, because anyone may have written it.
package protocol ObjectStore {
    /// The store's location for messages, such as `/var/backups/etcd` or `s3://backups/etcd`.
    var place: String { get }

    /// Every object below a directory, sorted by name.
    func list(_ folder: String) throws(StoreError) -> [StoredObject]

    /// The next part of a listing, for one request. The default returns all of `list` at once.
    func page(_ request: ListRequest) throws(StoreError) -> ObjectPage

    /// Uploads a file atomically: readers never see a partial object under this name.
    ///
    /// - Parameter progress: Receives the number of bytes uploaded so far.
    func store(
        _ file: any DiskFile,
        as name: String,
        progress: (Int64) -> Void
    ) throws(StoreError)

    /// Writes a small object unless the name already exists.
    func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> CreateResult

    /// Passes an object to `receive` piece by piece, until it returns false.
    func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError)

    /// Begins to read an object, for a `ReadAheadStore`. The default is nil: `read` does it all.
    ///
    /// - Parameter limit: About how many bytes to buffer until the read is finished.
    func startRead(_ name: String, limit: Int) -> (any StartedRead)?

    /// Removes an object. A missing object is not an error.
    func remove(_ name: String) throws(StoreError)

    /// Removes several objects, in any order.
    func remove(_ names: [String]) throws(StoreError)

    /// Removes the incomplete uploads below a directory that began before `limit`, whose senders
    /// are assumed to have exited.
    func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError)
}

package enum CreateResult: Hashable, Sendable {
    case made
    /// Created after checking that the name was free. The store has no conditional writes, so two
    /// concurrent writers may both succeed.
    case madeUnguarded
    /// The object already existed, and is unchanged.
    case refused
}

package struct StoredObject: Hashable, Sendable {
    package let name: String
    package let size: Int64
    /// When the object was written, by the store's clock.
    package let stored: Timestamp
    /// The object is in an archive storage class and cannot be read until it is restored.
    package var isArchived = false

    package init(name: String, size: Int64, stored: Timestamp, isArchived: Bool = false) {
        self.name = name
        self.size = size
        self.stored = stored
        self.isArchived = isArchived
    }
}

/// A failed store operation. The description says what failed, where, and how to fix it.
package struct StoreError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Kind: Hashable, Sendable {
        case notFound
        /// A transient failure; a retry may succeed.
        case unavailable
        /// The credentials are wrong or lack the permission.
        case denied
        case full
        /// The stored data is corrupt.
        case damaged
        /// The stored data may be intact, but only a newer operator can read it.
        case tooNew
        /// The spec is invalid, or names something that does not exist.
        case misconfigured
        case other
    }

    package let kind: Kind
    package let description: String
    /// Nil if `kind` says all that is known.
    package let cause: ProblemKind?
    /// When a full store refused a write, by its own clock.
    package var storeTime: Timestamp?

    package init(_ kind: Kind, _ what: String, remedy: String = "", cause: ProblemKind? = nil) {
        self.kind = kind
        self.cause = cause
        description = remedy.isEmpty ? what : "\(what); \(remedy)"
    }

    /// - Parameter what: Names the object, and says why this operator cannot read it.
    init(tooNew what: String) { self.init(.tooNew, what, remedy: "upgrade the operator") }

    /// - Parameter what: The response with which a service has refused the credentials.
    init(refusing what: String, remedy: String) {
        self.init(.denied, what, remedy: remedy, cause: .credentials)
    }

    /// The same error in other words.
    package func saying(_ what: String) -> StoreError {
        var error = StoreError(kind, what, cause: cause)
        error.storeTime = storeTime
        return error
    }

    /// This error prefixed with the store's location, unless it already mentions it.
    package func naming(_ place: String) -> StoreError {
        description.contains(place) ? self : saying("\(place): \(description)")
    }

    package init(_ error: DiskError) {
        let kind: Kind =
            switch error.kind {
            case .notFound: .notFound
            case .permissionDenied: .denied
            case .noSpace: .full
            case .ioFailure: .unavailable
            default: .other
            }
        let isClosed: Bool = kind == .denied && error.errno != 0 && !error.isReadOnly
        self.init(kind, error.description, cause: isClosed ? .fileAccess : nil)
    }
}

extension ObjectStore {
    package func startRead(_ name: String, limit: Int) -> (any StartedRead)? { nil }

    package func remove(_ names: [String]) throws(StoreError) {
        for name in names { try remove(name) }
    }

    /// Runs a local file operation, and converts its errors to `StoreError`.
    package func onDisk<Result>(
        _ body: () throws(DiskError) -> Result
    ) throws(StoreError) -> Result {
        do throws(DiskError) {
            return try body()
        } catch {
            throw StoreError(error)
        }
    }

    /// Compares sizes after an upload: a successful response does not prove that all was stored.
    func checkSize(of name: String, uploaded: Int64, reported: String?) throws(StoreError) {
        let stored = reported.flatMap { Int64($0) }
        guard stored != uploaded else { return }
        throw StoreError(
            .damaged,
            "\(place)/\(name): uploaded \(uploaded) bytes, but the backup store reports "
                + (stored.map { "\($0)" } ?? "no size")
        )
    }

    /// Reads a small object completely.
    package func read(_ name: String, atMost limit: Int) throws(StoreError) -> [UInt8] {
        var bytes: [UInt8] = []
        var isTooLarge = false
        try read(name) { piece in
            isTooLarge = bytes.count + piece.count > limit
            if !isTooLarge { bytes += piece }
            return !isTooLarge
        }
        guard !isTooLarge else {
            throw StoreError(.damaged, "\(place)/\(name) is larger than \(limit) bytes")
        }
        return bytes
    }
}
