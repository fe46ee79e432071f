package import ClusterAPI

/// The users that a rebuild writes into its first members' data, whatever that data had. All other
/// accounts stay as the data has them.
package struct RebuiltUsers: Hashable, Sendable {
    package struct User: Hashable, Sendable {
        /// Its declaration, or a stand-in that only finds its stored credentials.
        package let resource: UserResource
        package let grants: [Grant]
        /// `resource` is a valid declaration.
        package let isDeclared: Bool
        /// The operator manages this username, so it is not an administrator's.
        package let isManaged: Bool
        /// It was never declared here, so any credentials under its name are another user's.
        package let isInherited: Bool
    }

    /// Sorted by username.
    package private(set) var users: [User] = []
    package private(set) var deleted: [String] = []

    /// - Parameter ledger: The record's, brought up to date.
    fileprivate init(_ ledger: UserLedger, _ declared: DeclaredUsers, _ record: ClusterRecord) {
        let managed = ledger.names
        let resources = Dictionary(declared.all.map { ($0.name, $0) }) { first, _ in first }
        let names = managed.union(resources.keys).subtracting(UserObservation.reservedNames)
        for name in names.sorted() {
            let resource = resources[name] ?? UserResource(metadata: Metadata(name: name))
            let isDeclared = resources[name] != nil && resource.rejection == nil
            let last = ledger.users[name]
            if let permissions = isDeclared ? resource.spec.permissions : last?.permissions {
                let user = User(
                    resource: resource,
                    grants: Grant.merging(permissions),
                    isDeclared: isDeclared,
                    isManaged: managed.contains(name),
                    isInherited: resources[name] == nil && !record.mayDelete(user: name)
                )
                users.append(user)
            } else if last == nil, managed.contains(name) {
                deleted.append(name)
            }
        }
    }

    /// Names the accounts that the rebuild removes; nil if there are none.
    ///
    /// - Parameter accounts: Those of the data; nil if unknown.
    package func removals(from accounts: [String]?) -> String? {
        let names = accounts.map { Set($0).intersection(deleted).sorted() } ?? deleted
        guard !names.isEmpty else { return nil }
        return "removed \(accounts == nil ? "any" : "the") accounts of deleted EtcdUsers: "
            + names.joined(separator: ", ")
    }
}

extension Observation {
    /// - Parameter inherited: The users that the new data's source has managed.
    package func rebuiltUsers(in record: ClusterRecord, inheriting inherited: UserLedger?)
        -> RebuiltUsers
    {
        var next = record
        let ofData = inherited ?? record.inheritance?.ledger
        next.ledger = record.ownLedger.inheriting(ofData).inheriting(record.ledger?.namesOnly)
        return RebuiltUsers(ledger(of: next), users, next)
    }

    /// The record's ledger, brought up to date with the declarations. A record of an earlier
    /// release has none, and starts with the users that it marks as managed.
    func ledger(of record: ClusterRecord) -> UserLedger {
        let marked = (record.users ?? [:]).filter { $0.value.isManaged == true }
        var ledger = (record.ledger ?? UserLedger()).inheriting(.init(names: Array(marked.keys)))
        let managed = ledger.names.union(users.claimed)
        var entries: [String: UserLedger.Entry] = [:]
        for user in users.valid where managed.contains(user.name) {
            entries[user.name] = UserLedger.Entry(permissions: user.spec.permissions)
        }
        ledger.set(entries)
        let undeclared = Set(ledger.users.keys).subtracting(users.all.map(\.name))
        let gone = undeclared.filter { name in
            users.isSurelyUndeclared(name) && record.mayDelete(user: name)
                && record.users?[name]?.isDueForDeletion(at: now.wall) != false
        }
        ledger.delete(gone.sorted())
        return ledger
    }
}

extension ClusterRecord {
    /// False for a user that came with restored or promoted data, and was never declared here.
    package func mayDelete(user: String) -> Bool {
        owns(user: user) || ledger?.deleted.contains(user) == true
    }

    func owns(user: String) -> Bool { defaults.ownsAllUsers || ownUsers.contains(user) }

    /// The entries of the users that were declared for this cluster.
    package var ownLedger: UserLedger {
        guard let ledger else { return UserLedger() }
        return ledger.without(ledger.names.filter { !mayDelete(user: $0) })
    }

    /// Learns which users the source of this cluster's data has managed. Their permissions and
    /// deletions are in that data now, and must not overrule any later data.
    package mutating func inherit(_ earlier: UserLedger?) {
        guard let earlier else { return }
        setLedger((ledger ?? UserLedger()).inheriting(earlier.namesOnly))
    }

    mutating func setLedger(_ new: UserLedger) {
        guard new != ledger ?? UserLedger() else { return }
        let deleted = Set(new.deleted).subtracting(ledger?.deleted ?? [])
        ownUsers.removeAll(where: deleted.contains)
        ledger = new
        ledgerVersion = (ledgerVersion ?? 0) + 1
    }
}
