/// The users that a cluster's operator manages or has deleted, without their secrets. It is in the
/// record and in the backup store, so that no rebuild brings back access that was taken away.
package struct UserLedger: Hashable, Sendable, Codable {
    package struct Entry: Hashable, Sendable, Codable {
        /// As last declared; nil if unknown.
        package var permissions: [Permission]?

        package init(permissions: [Permission]? = nil) {
            self.permissions = permissions
        }

        /// About as many bytes as the record spends on it.
        fileprivate var size: Int {
            (permissions ?? []).reduce(0) { $0 + $1.label.utf8.count + 96 }
        }
    }

    /// The record must fit a ConfigMap.
    package static let maxDeleted = 2000
    private static let maxPermissionBytes = 200 << 10

    /// By username.
    package private(set) var users: [String: Entry] = [:]
    /// Oldest first.
    package private(set) var deleted: [String] = []

    package init() {}

    /// For users that are only known to be managed.
    package init(names: [String]) {
        for name in names { users[name] = Entry() }
    }

    package var isEmpty: Bool { users.isEmpty && deleted.isEmpty }

    package var names: Set<String> { Set(users.keys).union(deleted) }

    /// Adds users, or replaces their permissions.
    package mutating func set(_ entries: [String: Entry]) {
        users.merge(entries) { _, new in new }
        deleted.removeAll { entries[$0] != nil }
    }

    package mutating func delete(_ names: [String]) {
        for name in names where users.removeValue(forKey: name) != nil { deleted.append(name) }
    }

    /// Adds what an earlier ledger has of the names that this one lacks.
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

    /// Without the oldest deletions and the longest lists of permissions, if there are too many.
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
