package import ClusterAPI

/// A backup that the store lists but does not return, or whose manifest has a newer format. Unlike
/// a damaged one, it may be intact.
package struct UnreadableBackup: Hashable, Sendable {
    package let name: String
    package let timelineName: String
    /// Nil if the store lists the backup as archived.
    let failure: StoreError?

    package var isArchived: Bool { failure == nil }

    /// Only a newer operator knows the backup's objects, so this one never deletes or replaces any.
    package var isTooNew: Bool { failure?.kind == .tooNew }

    package var problem: String {
        guard let failure else { return "it is in an archive storage class" }
        return isLost ? failure.description : "it cannot be read: \(failure)"
    }

    /// Why the store does not return it; nil if nothing more is known.
    package var cause: ProblemKind? { failure?.cause }

    fileprivate var isLost: Bool { failure?.kind == .damaged || failure?.kind == .notFound }
}

extension Backup {
    /// True for a manifest that a newer operator has left in a local state file.
    package var isTooNew: Bool { format > Backup.format }
}

extension BackupSeries.Contents {
    /// Throws if the backup called `name` has a newer format, and so must stay as it is.
    package func checkChangeable(_ name: String) throws(StoreError) {
        guard let backup = unreadable.first(where: { $0.name == name && $0.isTooNew }) else {
            return
        }
        throw StoreError(.tooNew, "cannot change backup \(name): \(backup.problem)")
    }

    /// Whether the object that `problems` or `notes.unreadable` names is damaged, or may be intact.
    package func kind(ofProblemWith name: String) -> ProblemKind {
        let mayBeIntact: Bool = unreadable.contains { $0.name == name && !$0.isLost }
        return mayBeIntact || notes.unreadable[name] != nil ? .unreadable : .damaged
    }

    /// Records a backup as unreadable, so that it no longer counts as restorable.
    package mutating func add(_ backup: UnreadableBackup) {
        backups.removeAll { $0.name == backup.name }
        unreadable.append(backup)
        problems[backup.name] = backup.problem
    }

    /// The unreadable backup that `backup(_:of:)` would have returned for `name`, which may be
    /// `latest`. Nil if no unreadable backup affects the choice.
    package func unreadableBackup(_ name: String, of uid: String? = nil) -> UnreadableBackup? {
        guard name == "latest" else { return unreadable.first { $0.name == name } }
        let chosen = present.last { $0.uid == uid } ?? present.last
        let candidates = unreadable.filter { other in
            if deleted[other.name] != nil { return false }
            guard let chosen else { return true }
            if chosen.counter != nil, let id = TimelineID(other.timelineName), id.uid == chosen.uid,
                id != chosen.timeline
            {
                return id.incarnation > chosen.incarnation
            }
            guard let uid else { return chosen.mayPrecede(other.name) }
            // The cluster's own backups take precedence over those of others with its name.
            let isOwn = other.timelineName.hasPrefix("\(uid)-")
            return isOwn == (chosen.uid == uid) ? chosen.mayPrecede(other.name) : isOwn
        }
        return candidates.max { $0.name < $1.name }
    }
}

extension BackupSeries {
    /// The name of the latest backup, if its manifest has been given a newer format since it was
    /// read. A listing of one store does not read known manifests again.
    package func latestIfTooNew(in contents: Contents) -> String? {
        guard secondary == nil, let latest = contents.backup("latest") else { return nil }
        do throws(StoreError) {
            _ = try manifest(latest.manifestName)
            return nil
        } catch {
            // The listing has succeeded, and one failed read must not fail the store.
            return error.kind == .tooNew ? latest.name : nil
        }
    }

    /// Reads a backup's manifest and the start of its data, which a listing does not prove
    /// possible. Returns nil if both can be read.
    package func probe(_ backup: Backup) throws(StoreError) -> UnreadableBackup? {
        do throws(StoreError) {
            _ = try manifest(backup.manifestName)
            try store.read(backup.objectName) { _ in false }
            return nil
        } catch {
            if error.kind == .unavailable || error.kind == .misconfigured { throw error }
            return UnreadableBackup(
                name: backup.name,
                timelineName: backup.timelineName,
                failure: error
            )
        }
    }
}
