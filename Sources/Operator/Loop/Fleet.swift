package import ClusterAPI
package import Planning
import Synchronization

/// What the workers of all clusters know together.
///
/// When many members of the machine seem to fail at one moment it is more likely that the observer
/// fails: nothing disruptive is done on the word of its probes then (safety rule 16). And members
/// are replaced in few clusters at a time.
package final class Fleet: Sendable {
    private struct Cluster {
        /// Members that run, and since when each fails.
        var failing: [String: Duration] = [:]
        var running = 0
        /// It gets a member in place of one that was given up, and nothing keeps it from that.
        var isReplacing = false
        var isDefragmenting = false
        /// When it was observed last. Where a disk hangs that never happens again.
        var seenAt: Duration?
        /// Since when each is under way.
        var errands: [BackupErrand.Kind: Duration] = [:]
    }

    private let clusters = Mutex<[ClusterName: Cluster]>([:])
    /// Failures this near to each other count as one event.
    private static let moment = Duration.seconds(10)
    /// For so long after it a suspicion lasts; what still fails then does fail.
    private static let suspicion = Duration.seconds(600)
    /// Of fewer members nothing can be concluded.
    private static let fewMembers = 6
    /// Each rewrites a whole database.
    private static let mostDefragmenting = 2
    /// Who was not observed for so long takes nobody's place any more.
    private static let longSilence = Duration.seconds(300)
    /// How many clusters have each under way at one time. A backup reads a whole database and
    /// compresses it, and a drill does more; of others there may be any number.
    private static let mostErrands: [BackupErrand.Kind: Int] = [.upkeep: 2, .drilling: 1]
    /// What takes longer may hang, as a share does that is away, and keeps nobody waiting any more.
    private static let longErrand = Duration.seconds(3600)

    package init() {}

    package func observe(_ seen: Observation, _ record: ClusterRecord) -> FleetObservation {
        var own = Cluster()
        own.seenAt = seen.now.monotonic
        for member in seen.members where member.isRunning {
            own.running += 1
            if let since = member.failingSince { own.failing[member.name] = since }
        }
        own.isReplacing =
            record.isReplacing && record.desired == .up && seen.spec.replicas > 0
            && Electorate(seen)?.hasQuorum == true
        return clusters.withLock { clusters in
            own.isDefragmenting = clusters[seen.name]?.isDefragmenting ?? false
            own.errands = clusters[seen.name]?.errands ?? [:]
            clusters[seen.name] = own
            var fleet = FleetObservation()
            fleet.replacing = Fleet.count(clusters, but: seen.name, \.isReplacing)
            fleet.suspicion = Fleet.suspicion(in: clusters, at: seen.now.monotonic)
            return fleet
        }
    }

    /// Takes a place among the few clusters whose members are replaced or defragmented at one time.
    /// Returns why there is none; nil when the step may be taken.
    package func takePlace(for step: Step, of cluster: ClusterName) -> String? {
        clusters.withLock { clusters in
            func others(_ isBusy: (Cluster) -> Bool) -> Int {
                Fleet.count(clusters, but: cluster, isBusy)
            }
            switch step {
            case .retire(_, let departure) where departure.isFinal && departure.cause != .removed:
                guard others(\.isReplacing) < FleetObservation.mostReplacing else {
                    return "member replacement in \(others(\.isReplacing)) other clusters to finish"
                }
                clusters[cluster, default: Cluster()].isReplacing = true
            case .defragment:
                guard others(\.isDefragmenting) < Fleet.mostDefragmenting else {
                    return
                        "defragmentation in \(others(\.isDefragmenting)) other clusters to finish"
                }
                clusters[cluster, default: Cluster()].isDefragmenting = true
            default: break
            }
            return nil
        }
    }

    private static func count(
        _ clusters: [ClusterName: Cluster],
        but own: ClusterName,
        _ isBusy: (Cluster) -> Bool
    ) -> Int {
        let now = clusters.values.compactMap(\.seenAt).max() ?? .zero
        return clusters.count { name, cluster in
            name != own && isBusy(cluster) && now - (cluster.seenAt ?? now) < longSilence
        }
    }

    /// What the step needed a place for is over, if it does not show in what is observed.
    package func ended(_ step: Step, of cluster: ClusterName) {
        guard case .defragment = step else { return }
        clusters.withLock { $0[cluster]?.isDefragmenting = false }
    }

    /// Takes a place among the clusters that have such an errand under way. False: there is none.
    package func begin(
        _ errand: BackupErrand.Kind,
        of cluster: ClusterName,
        at now: Duration
    ) -> Bool {
        clusters.withLock { clusters in
            let begins = clusters.values.compactMap { $0.errands[errand] }
            let busy = begins.count { now - $0 < Fleet.longErrand }
            guard busy < Fleet.mostErrands[errand] ?? .max else { return false }
            clusters[cluster, default: Cluster()].errands[errand] = now
            return true
        }
    }

    package func end(_ errand: BackupErrand.Kind, of cluster: ClusterName) {
        clusters.withLock { $0[cluster]?.errands[errand] = nil }
    }

    package func forget(_ cluster: ClusterName) {
        clusters.withLock { _ = $0.removeValue(forKey: cluster) }
    }

    private static func suspicion(
        in clusters: [ClusterName: Cluster],
        at now: Duration
    ) -> String? {
        let running = clusters.values.reduce(0) { $0 + $1.running }
        guard running >= fewMembers else { return nil }
        let begins = clusters.values.flatMap(\.failing.values).filter { now - $0 < suspicion }
        for begin in begins {
            let together = begins.count { $0 >= begin && $0 - begin <= moment }
            guard together * 3 > running else { continue }
            return
                "\(together) of \(running) members on this machine stopped responding at the same "
                + "time, so the fault may be on the operator's side"
        }
        return nil
    }
}
