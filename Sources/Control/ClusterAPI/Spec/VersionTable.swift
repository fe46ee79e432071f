/// Which versions of etcd go together in a cluster, and so which it can be moved to while it
/// serves.
///
/// A cluster has the minor version of its oldest member. That goes up when the last of the old ones
/// has left, and down only through the Downgrade API. Members of the next minor version may join,
/// and no others (etcd's upgrade guides; safety rule 21).
enum VersionTable {
    /// The release that every member must have reached before an upgrade to a minor version.
    private static let prerequisites: [String: EtcdVersion] = [
        // With older data, 3.6 may treat a promoted member as a learner again.
        "3.6": EtcdVersion(3, 5, 26),
        // Required by etcd's upgrade guide for 3.7.
        "3.7": EtcdVersion(3, 6, 11),
    ]
    /// What `etcd-member` speaks with.
    private static let leastPeer = EtcdVersion(3, 5)

    /// Why members of these versions take none of that one among them; nil when they do.
    static func hindrance(
        from running: [EtcdVersion],
        to new: EtcdVersion,
        isEmbedded: Bool
    ) -> String? {
        guard let oldest = running.min(), let newest = running.max() else { return nil }
        if new.isOfOlderLine(than: newest), !newest.isNext(after: new) {
            return "cannot downgrade from etcd \(newest.line) to \(new.line): minor versions "
                + "cannot be skipped; downgrade to \(newest.major).\(newest.minor - 1) first"
        }
        if isEmbedded, oldest.isOfOlderLine(than: leastPeer) {
            return "the embedded engine requires etcd \(leastPeer.line) or later, but the cluster "
                + "runs \(oldest.line); upgrade to etcd \(leastPeer.line) first"
        }
        guard oldest.isOfOlderLine(than: new) else { return nil }
        if !new.isNext(after: oldest) {
            return "cannot upgrade from etcd \(oldest.line) to \(new.line): minor versions cannot "
                + "be skipped; upgrade to \(oldest.major).\(oldest.minor + 1) first"
        }
        if let required = prerequisites[new.line], oldest < required {
            return "cannot upgrade to etcd \(new.line) while a member runs \(oldest); upgrade to "
                + "\(required) or a later \(required.line) release first"
        }
        return nil
    }

    /// Why the cluster version cannot be lowered by one minor version; nil if it can, or need not.
    static func downgradeProblem(to new: EtcdVersion, in transition: Transition) -> String? {
        guard let oldest = transition.running.min(), oldest.isNext(after: new) else { return nil }
        let refusal = "cannot downgrade the cluster from etcd \(oldest.line) to \(new.line)"
        if new < EtcdVersion(3, 5) {
            return "\(refusal): minor version downgrades are supported only from 3.6 on"
        }
        guard transition.allowsDowngrade else {
            return "\(refusal) at this point; run \(oldest.line) on every member first, then "
                + "change the version in spec.engine"
        }
        // No member of upstream etcd can join while a downgrade is enabled.
        if transition.old.isEmbedded != transition.new.isEmbedded {
            return "\(refusal) while spec.engine.type changes; make one change at a time"
        }
        if transition.new.storage.isEphemeral, !transition.new.isEmbedded {
            return "\(refusal): members with ephemeral storage must be replaced, and none can join "
                + "during a downgrade; restore a backup into a new cluster instead"
        }
        return nil
    }
}
