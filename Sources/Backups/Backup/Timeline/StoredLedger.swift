package import ClusterAPI
import FoundationEssentials

/// A cluster's `UserLedger` in a store: `users/<uid>/<number>-<digest>-<size>`, and with a key
/// `.sealed`. The digest covers the content and the key's ID, so a listing shows whether the object
/// is current and complete.
package struct StoredLedger: Hashable, Sendable {
    let uid: String
    package let number: Int
    private let digest: String
    fileprivate var size: Int64 = 0
    private let isSealed: Bool

    fileprivate static let maxBytes = 4 << 20

    /// Parses an object name; nil for any other object, and for a partial file in a directory
    /// store.
    init?(_ object: StoredObject) {
        let path = object.name.split(separator: "/")
        guard path.count == 5, path[2] == "users" else { return nil }
        isSealed = path[4].hasSuffix(".sealed")
        let words = path[4].dropLast(isSealed ? 7 : 0).split(separator: "-")
        guard words.count == 3, let number = Int32(words[0]), words[2] == "\(object.size)" else {
            return nil
        }
        (uid, self.number, digest) = (String(path[3]), Int(number), String(words[1]))
        size = object.size
    }

    /// Keeps the number of `last` if neither the content nor the key has changed.
    fileprivate init(_ content: [UInt8], _ ring: KeyRing, of uid: String, after last: StoredLedger?)
    {
        self.uid = uid
        isSealed = !ring.isEmpty
        digest = String(DeltaObject.digest(of: content + (ring.keys.first?.id ?? [])), radix: 16)
        number = (last?.number ?? 0) + (last?.digest == digest ? 0 : 1)
    }

    /// Two stores can have different ledgers with one number. The digest breaks the tie, so that
    /// all readers agree.
    static func later(_ left: StoredLedger, _ right: StoredLedger) -> StoredLedger {
        (left.number, left.digest) < (right.number, right.digest) ? right : left
    }

    fileprivate func encryptionContext(in series: BackupSeries) -> String {
        "\(series.folder)/users/\(uid)/\(number)-\(digest)"
    }

    fileprivate func name(in series: BackupSeries) -> String {
        "\(encryptionContext(in: series))-\(size)\(isSealed ? ".sealed" : "")"
    }

    /// Anyone with write access to the store could have forged an unencrypted ledger.
    fileprivate func isTrusted(in contents: BackupSeries.Contents, hasKey: Bool) -> Bool {
        isSealed || !hasKey || !contents.backups.contains { $0.uid == uid && $0.keyID != nil }
    }

    fileprivate func decode(_ stored: [UInt8], in series: BackupSeries, _ ring: KeyRing)
        throws(StoreError) -> UserLedger
    {
        var content = stored
        if isSealed {
            var unsealer = StreamDecryptor(ring, context: encryptionContext(in: series))
            content = try unsealer.add(stored) + unsealer.finish()
        }
        guard isSealed || String(DeltaObject.digest(of: content), radix: 16) == digest else {
            throw StoreError(.damaged, "\(name(in: series)) is damaged")
        }
        // A ledger has no format number, but this content is what its writer stored.
        guard let ledger = try? JSONDecoder().decode(UserLedger.self, from: Data(content)) else {
            throw StoreError(tooNew: "\(name(in: series)) is intact, but has an unknown format")
        }
        return ledger
    }
}

extension BackupSeries {
    /// Writes the ledger to `store` unless it is already there, and then removes the earlier ones.
    /// Returns its number.
    ///
    /// - Parameters:
    ///   - all: The listing of both stores.
    ///   - own: The listing of this store.
    @discardableResult
    package func save(
        _ ledger: UserLedger,
        of uid: String,
        _ ring: KeyRing,
        in all: Contents,
        own: Contents
    ) throws(StoreError) -> Int {
        var bytes = Self.encode(ledger)
        var object = StoredLedger(bytes, ring, of: uid, after: all.notes.ledgers[uid])
        if let key = ring.keys.first {
            var sealer = StreamEncryptor(key, context: object.encryptionContext(in: self))
            bytes = sealer.header + sealer.add(bytes) + sealer.finish()
        }
        object.size = Int64(bytes.count)
        if own.notes.ledgers[uid] == object { return object.number }
        let name = object.name(in: self)
        if try store.create(name, bytes) == .refused,
            try store.read(name, atMost: StoredLedger.maxBytes).count != bytes.count
        {
            // A crash has left a part of an earlier attempt.
            try store.remove(name)
            _ = try store.create(name, bytes)
        }
        for old in try store.list("\(folder)/users/\(uid)") {
            // The previous one stays for a reader that has just listed it.
            if let found = StoredLedger(old), found.number >= object.number - 1 { continue }
            do throws(StoreError) {
                try store.remove(old.name)
            } catch {
                // A locked bucket refuses this. Pruning the backups reports a missing permission.
                if error.kind == .unavailable { throw error }
                break
            }
        }
        return object.number
    }

    /// The user ledger of the cluster with this UID, merged with those of its successors.
    ///
    /// - Parameter reader: The UID of the calling cluster, which has its own ledger in its record.
    /// - Returns: The ledger, if any, and the reason if one could not be used.
    package func ledger(
        of uid: String,
        for reader: String?,
        in contents: Contents,
        _ ring: KeyRing
    ) throws(StoreError) -> (ledger: UserLedger?, problem: String?) {
        if uid == reader { return (nil, nil) }
        var owners = [uid]
        if let origin = contents.choice(.name).timeline?.origin,
            origin.ancestors.contains(where: { $0.uid == uid })
        {
            // Each cluster has one more ancestor than the one that it has its data from.
            let later = contents.origins.values.filter { other in
                other.ancestors.contains { $0.uid == uid }
                    && (origin.ancestors + [origin.timeline]).contains(other.timeline)
            }
            owners += later.sorted {
                ($0.ancestors.count, $0.timeline) < ($1.ancestors.count, $1.timeline)
            }.map(\.timeline.uid).filter { $0 != reader }
        }
        var result: (ledger: UserLedger?, problem: String?)
        for owner in owners {
            guard let object = contents.notes.ledgers[owner] else { continue }
            do throws(StoreError) {
                guard object.isTrusted(in: contents, hasKey: hasKey) else {
                    throw StoreError(.damaged, "\(object.name(in: self)) is not encrypted")
                }
                let found = try read(object, ring)
                // A successor has only the names of the users that it never declared.
                let unknown = Set(found.users.filter { $0.value.permissions == nil }.keys)
                result.ledger = found.without(unknown).inheriting(result.ledger).inheriting(found)
            } catch {
                if error.kind == .unavailable { throw error }
                result.problem =
                    "users that the source has changed or deleted may have their old access, "
                    + "because its list of users cannot be used: \(error)"
            }
        }
        return result
    }

    private func read(_ object: StoredLedger, _ ring: KeyRing) throws(StoreError) -> UserLedger {
        if secondary != nil {
            return try fromEitherStore { copy throws(StoreError) in try copy.read(object, ring) }
        }
        let stored = try store.read(object.name(in: self), atMost: StoredLedger.maxBytes)
        return try object.decode(stored, in: self, ring)
    }
}
