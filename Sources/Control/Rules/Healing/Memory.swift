import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Reports a member whose index is near its limit, unless a compaction will soon relieve it.
    ///
    /// The messages have no current size, because each new message is a new event.
    func noteFullIndex(_ findings: inout Findings) {
        for member in members where member.probe.isServing {
            guard let index = member.probe.index else { continue }
            let more =
                record.isOnKubernetes ? "raise spec.pod.resources.limits.memory" : "add memory"
            let advice =
                index.isMuchHistory
                ? "set spec.settings.autoCompaction to keep less history, or \(more)"
                : "delete keys, or \(more)"
            if index.isFull {
                let message =
                    "\(member.name) refuses puts, because the index of its keys and revisions "
                    + "fills its memory: \(advice)"
                var note = Note(.degraded, .memoryPressure, message, member: member.name)
                note.remedy = .asStated
                return findings.add(note)
            }
            if index.isNearLimit, !index.isFilledByHistory {
                let message =
                    "the index of keys takes over \(Self.compactionPercent)% of the memory that a "
                    + "member has for it, and puts fail once it is full: \(advice)"
                return findings.note(.advice, .memoryPressure, message)
            }
        }
    }
}
