/// The users that the operator manages or has deleted, without their secrets. It is kept in both
/// the cluster record and the backup store, so that a rebuild never restores revoked access.
package struct UserLedger: Hashable, Sendable, Codable {
    package struct Entry: Hashable, Sendable, Codable {
        /// As last declared; nil if unknown.
        package var permissions: [Permission]?

        package init(permissions: [Permission]? = nil) {
            self.permissions = permissions
        }

        /// The approximate size of this entry in the record, in bytes.
        fileprivate var size: Int {
            (permissions ?? []).reduce(0) { $0 + $1.label.utf8.count + 96 }
        }
    }

    /// The record must fit a ConfigMap.
    package static let maxDeleted = 2000
    private static let maxPermissionBytes = 200 << 10

    /// Keyed by username.
    package private(set) var users: [String: Entry] = [:]
    /// Oldest first.
    package private(set) var deleted: [String] = []

    package init() {}

    /// Creates entries for managed users whose permissions are unknown.
    package init(names: [String]) {
        for name in names { users[name] = Entry() }
    }

    package var isEmpty: Bool { users.isEmpty && deleted.isEmpty }

    package var names: Set<String> { Set(users.keys).union(deleted) }

    /// The managed users, without their permissions.
    package var namesOnly: UserLedger { UserLedger(names: Array(users.keys)) }

    /// Adds users, or replaces their permissions.
    package mutating func set(_ entries: [String: Entry]) {
        users.merge(entries) { _, new in new }
        deleted.removeAll { entries[$0] != nil }
    }

    package mutating func delete(_ names: [String]) {
        for name in names where users.removeValue(forKey: name) != nil { deleted.append(name) }
    }

    /// Adds the entries of `earlier` for names that this ledger lacks.
    package func inheriting(_ earlier: UserLedger?) -> UserLedger {
        guard var merged = earlier?.without(names) else { return self }
        merged.users.merge(users) { _, own in own }
        merged.deleted += deleted
        return merged
    }

    package func without(_ names: Set<String>) -> UserLedger {
        var rest = self
        rest.users = users.filter { !names.contains($0.key) }
        rest.deleted.removeAll(where: names.contains)
        return rest
    }

    /// The ledger trimmed to its limits, by dropping the oldest deletions and the longest
    /// permission lists.
    package var bounded: UserLedger {
        var ledger = self
        ledger.deleted = deleted.suffix(Self.maxDeleted)
        var total = 0
        for (size, name) in users.map({ ($0.value.size, $0.key) }).sorted(by: <) {
            total += size
            if total > Self.maxPermissionBytes { ledger.users[name] = Entry() }
        }
        return ledger
    }
}
