/// The etcd versions that can coexist in a cluster, and so the possible rolling upgrades.
///
/// The cluster version is the minor version of the oldest member. It rises when the last older
/// member leaves, and falls only through the Downgrade API. Members may be at most one minor
/// version ahead of it, as etcd's upgrade guides require.
enum VersionTable {
    /// The release that every member must have reached before an upgrade to a minor version.
    private static let prerequisites: [String: EtcdVersion] = [
        // With older data, 3.6 may treat a promoted member as a learner again.
        "3.6": EtcdVersion(3, 5, 26),
        // Required by etcd's upgrade guide for 3.7.
        "3.7": EtcdVersion(3, 6, 11),
    ]
    /// The oldest etcd that `etcd-member` can have as a peer.
    private static let leastPeer = EtcdVersion(3, 5)

    /// Why a member of version `new` cannot join members of the `running` versions; nil if it can.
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

    /// Why the cluster cannot be downgraded by one minor version; nil if it can, or if this is no
    /// downgrade.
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
