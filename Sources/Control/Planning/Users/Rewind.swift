package import ClusterAPI

/// A job that puts one user's keys back.
package struct RewindOrder: Hashable, Sendable, Codable {
    package let user: String
    package let restore: ClusterSpec.Restore
    package let spans: [KeySpan]
}

/// What the record keeps of a declared user, so that no rewind runs twice.
package struct UserRecord: Hashable, Sendable, Codable {
    /// The IDs of the rewinds that have ended.
    package private(set) var rewinds: [String] = []
    package private(set) var last: RewindStatus?

    package init() {}

    fileprivate func ending(_ rewind: RewindStatus) -> UserRecord {
        var next = self
        (next.rewinds, next.last) = (rewinds + [rewind.id], rewind)
        return next
    }
}

extension Observation {
    /// The users whose entry in the record is outdated.
    func userFacts(in record: ClusterRecord) -> [Fact] {
        var facts: [Fact] = []
        for user in users.valid {
            guard let known = record.users?[user.name] else {
                // Its manifest may come from Git, with a rewind that an earlier cluster has run.
                let why = "this id was set before the cluster knew the user; set a new one"
                let skipped = user.spec.restore.map { RewindStatus(id: $0.id, .skipped, why) }
                facts.append(
                    .user(name: user.name, skipped.map(UserRecord().ending) ?? UserRecord())
                )
                continue
            }
            guard let result = backups?.rewinds?[user.name], result.phase != .pending,
                !known.rewinds.contains(result.id)
            else { continue }
            facts.append(.user(name: user.name, known.ending(result)))
        }
        guard users.isComplete else { return facts }
        let gone = Set((record.users ?? [:]).keys).subtracting(users.all.map(\.name))
        return facts + gone.sorted().map { .user(name: $0, nil) }
    }

    /// The user's rewind that has yet to end.
    private func pendingRewind(of user: UserResource) -> ClusterSpec.Restore? {
        guard case .read(let record) = record, let restore = user.spec.restore,
            record.users?[user.name]?.rewinds.contains(restore.id) == false
        else { return nil }
        return restore
    }

    private func rewindBlocker(of user: UserResource) -> String? {
        if !spec.backup.store.isThere { return "the cluster has no spec.backup.store" }
        let own = user.spec.writable.map(\.span)
        if own.isEmpty { return "the user may write no keys" }
        let sharer = users.valid.first { other in
            other.name != user.name
                && other.spec.writable.contains { own.contains(where: $0.span.overlaps) }
        }
        return sharer.map { "user \($0.name) may write some of the same keys" }
    }

    /// The first rewind that nothing blocks. One that has failed before goes last.
    var dueRewind: RewindOrder? {
        let due = users.valid.compactMap { user -> RewindOrder? in
            guard let restore = pendingRewind(of: user), rewindBlocker(of: user) == nil else {
                return nil
            }
            let spans = KeySpan.merging(user.spec.writable.map(\.span))
            return RewindOrder(user: user.name, restore: restore, spans: spans)
        }
        return due.first { backups?.rewinds?[$0.user]?.id != $0.restore.id } ?? due.first
    }

    package func rewindStatus(of user: UserResource) -> RewindStatus? {
        guard let restore = pendingRewind(of: user) else {
            guard case .read(let record) = record else { return nil }
            return record.users?[user.name]?.last
        }
        let attempt = backups?.rewinds?[user.name].flatMap { $0.id == restore.id ? $0 : nil }
        let message = rewindBlocker(of: user) ?? attempt?.message ?? "waiting to start"
        return RewindStatus(id: restore.id, .pending, message, safetyBackup: attempt?.safetyBackup)
    }
}
