package import ClusterAPI

extension Quantity {
    /// The share of a quota below which a database has enough space.
    package static let usableShare = 0.9

    /// As a quota: whether a database of this size leaves room for writes.
    package func hasRoom(forDatabaseOf size: Int64) -> Bool {
        Double(size) < Double(bytes) * Self.usableShare
    }

    /// As a quota: `spec.storage.quota is raised from 64Mi to 84Mi`. A database of this size fills
    /// four fifths of the new one.
    package func raise(forDatabaseOf size: Int64) -> String {
        let mebibytes = (size + size / 4 + (1 << 20) - 1) >> 20
        return "spec.storage.quota is raised from \(self) to \(Quantity(bytes: mebibytes << 20))"
    }
}

extension ClusterSpec {
    /// A warning that members may reject puts with a database file of this size; nil if it fits the
    /// quota or the size is unknown. It blocks no healing, restore or promotion, because reads
    /// still work, and a compaction may free enough space.
    package func quotaShortfall(forDatabaseOf size: Int64?) -> String? {
        guard let size, size >= storage.quota.bytes else { return nil }
        return "the data takes \(Quantity(bytes: size).rounded), so puts may be rejected until "
            + storage.quota.raise(forDatabaseOf: size)
    }

    /// A warning that a change of engine or an adoption may be held for the size of this database.
    package func quotaHoldWarning(forDatabaseOf size: Int64?) -> String? {
        guard let size, !storage.quota.hasRoom(forDatabaseOf: size) else { return nil }
        return "the data takes up to \(Quantity(bytes: size).rounded) on the new members, so the "
            + "change may halt until \(storage.quota.raise(forDatabaseOf: size))"
    }
}
