package import ClusterAPI
package import DiskIO

/// Where backups are kept: objects with names such as `default/orders/1f2e-1/full-1.json`, which
/// are written once and never changed.
///
/// Calls block. What comes from a store is not to be trusted: anybody may have written it.
package protocol ObjectStore {
    /// For people: `/var/backups/etcd`, `s3://backups/etcd`.
    var place: String { get }

    /// Every object below a folder, in order of names.
    func list(_ folder: String) throws(StoreError) -> [StoredObject]

    /// The next part of a listing, for one request. The default returns all of `list` at once.
    func page(_ request: ListRequest) throws(StoreError) -> ObjectPage

    /// Stores all of a file; nobody sees a part of it under this name.
    ///
    /// - Parameter progress: Told how many bytes the store has by now.
    func store(
        _ file: any DiskFile,
        as name: String,
        progress: (Int64) -> Void
    ) throws(StoreError)

    /// Stores a few bytes unless somebody has stored something under the name.
    func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> Creation

    /// Hands over an object piece by piece, until `receive` returns false.
    func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError)

    /// Removes an object; absent is fine.
    func remove(_ name: String) throws(StoreError)

    /// Removes many, in any order.
    func remove(_ names: [String]) throws(StoreError)

    /// Removes what is left below a folder of uploads that began before a moment: whoever sent them
    /// has ended.
    func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError)
}

/// What came of storing something under a name that is given once.
package enum Creation: Hashable, Sendable {
    case made
    /// Made after nobody's was found there: the store cannot refuse the second of two who look at
    /// the same time.
    case madeUnguarded
    /// Somebody's was there, and still is.
    case refused
}

/// What a store says of an object.
package struct StoredObject: Hashable, Sendable {
    package let name: String
    package let size: Int64
    /// By the store's clock.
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

/// Why a store did not do what it was asked: what, where, and what to do about it.
package struct StoreError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Kind: Hashable, Sendable {
        case notFound
        /// Another time it may work.
        case unavailable
        /// The credentials are wrong, or may not do this.
        case denied
        case full
        /// What is stored is not what was stored.
        case damaged
        /// The spec names something that is not there or makes no sense.
        case misconfigured
        case other
    }

    package let kind: Kind
    package let description: String

    package init(_ kind: Kind, _ what: String, remedy: String = "") {
        self.kind = kind
        description = remedy.isEmpty ? what : "\(what); \(remedy)"
    }

    /// With the location of the store that it is about, unless it has that already.
    package func naming(_ place: String) -> StoreError {
        description.contains(place) ? self : StoreError(kind, "\(place): \(description)")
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
        self.init(kind, error.description)
    }
}

extension ObjectStore {
    package func remove(_ names: [String]) throws(StoreError) {
        for name in names { try remove(name) }
    }

    /// Does something with files on this machine; its errors are the store's.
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

    /// All of a small object.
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
