import ClusterAPI
import Controller
import KubernetesAPI
import Planning
import Synchronization

/// Chooses the work Pod's `spec.pod` while the members have not proven an edit.
///
/// It keeps the proven one, so that a bad edit stops no backup. But the edit may be the fix for a
/// Pod that cannot start, and a restore or rollout may be waiting for that Pod. So a Pod that does
/// not start alternates between the two.
extension PodRuntime {
    private static let startLimit = Duration.seconds(120)

    /// What the Pod should be; with nil, the next Pod.
    func workObjects(_ record: ClusterRecord, for pod: Object?) -> WorkObjects {
        let proven = WorkObjects(record, context: context)
        let latest = WorkObjects(record, context: context, hasLatestSettings: true)
        guard let pod else { return work.withLock({ $0.triesLatestSettings }) ? latest : proven }
        let isLatest = pod.annotations[MetadataKey.template] == latest.fingerprint
        let now = context.clocks.wallNow()
        let age = now.since(pod.creationTime ?? now)
        let isStuck = !pod.hasContainerStarted && age >= Self.startLimit
        return isLatest == isStuck ? proven : latest
    }

    /// Makes the successor of a Pod that is being replaced use these settings.
    func rememberWorkSettings(of objects: WorkObjects, _ record: ClusterRecord) {
        let isUnproven = objects.fingerprint != WorkObjects(record, context: context).fingerprint
        work.withLock { $0.triesLatestSettings = isUnproven }
    }
}
