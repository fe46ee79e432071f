import Controller
import KubernetesAPI
import Synchronization

/// The Pods of one name that have ended in a row.
struct PodFailures: Sendable {
    let count: Int
    /// The last one, and when it was first seen to have ended.
    let uid: String
    let at: Duration

    /// None after the first failure; then 10 s, doubling up to two minutes.
    var delay: Duration { count < 2 ? .zero : .seconds(min(120, 10 << min(count - 2, 4))) }
}

/// A kubelet that rejects or evicts a Pod, for example under disk pressure, does the same to its
/// successor. Without a delay, the operator would create Pods as fast as it can.
extension PodRuntime {
    /// A Pod that ends this long after the previous one starts a new series.
    private static let failureMemory = Duration.seconds(600)

    /// Whether the Pod has ended and may be deleted. Until then it shows why it ended.
    func isDueForRecreation(_ pod: Object) -> Bool {
        guard pod.hasPodEnded else { return false }
        let now = context.clocks.monotonicNow()
        return memory.withLock { state -> Bool in
            if let known = state.podFailures[pod.name], known.uid == pod.uid {
                return now - known.at >= known.delay
            }
            state.podFailures = state.podFailures.filter { now - $0.value.at < Self.failureMemory }
            let count = (state.podFailures[pod.name]?.count ?? 0) + 1
            let failures = PodFailures(count: count, uid: pod.uid, at: now)
            state.podFailures[pod.name] = failures
            return failures.delay == .zero
        }
    }

    /// Whether the Pod has ended like the one before it.
    func isBackingOff(_ pod: Object?) -> Bool {
        guard let pod, let known = memory.withLock({ $0.podFailures[pod.name] }) else {
            return false
        }
        return known.uid == pod.uid && known.count > 1
    }
}
