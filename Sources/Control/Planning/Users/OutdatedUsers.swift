package import ClusterAPI

/// The operator's users in a snapshot.
package struct SnapshotUsers: Hashable, Sendable, Codable {
    /// Those that have the operator's role.
    let declared: [String]
    /// In the restored timeline's count; 0 if the users are from before that timeline began.
    package var authRevision: UInt64

    package init(declared: [String], authRevision: UInt64) {
        self.declared = declared
        self.authRevision = authRevision
    }
}

/// A moment in the history of a cluster's users and roles.
package struct AuthPosition: Hashable, Sendable {
    package let timeline: TimelineID
    let revision: UInt64

    package init(timeline: TimelineID, revision: UInt64) {
        self.timeline = timeline
        self.revision = revision
    }
}

extension Observation {
    /// The users to leave out of restored data, so that it brings back no access that was taken
    /// away. Those that are declared are created again once the cluster serves. Sorted.
    package func outdatedUsers(in restore: PreparedRestore) -> [String] {
        guard case .read(let record) = record, let snapshot = restore.users else { return [] }
        let withdrawn = Set(snapshot.declared).subtracting(users.all.map(\.name)).filter { name in
            // While some declarations cannot be read, the record says whom they may declare.
            let isForgotten = record.phase == .bootstrapped && record.users?[name] == nil
            return (users.isSurelyUndeclared(name) || isForgotten) && record.mayDelete(user: name)
        }
        // A user with an invalid declaration could not be created again. Until the declarations are
        // loaded, every user in the record is assumed to have a valid one.
        let declared = users.valid.map(\.name) + (users.isLoading ? undeclaredUsers : [])
        let changed = declared.filter { name in
            guard let since = users.unchangedSince[name] else {
                return snapshot.declared.contains(name) || record.users?[name]?.isManaged == true
            }
            return since.timeline != restore.parent?.timeline
                || since.revision > snapshot.authRevision
        }
        return withdrawn.union(changed).subtracting(UserObservation.reservedNames).sorted()
    }
}
