import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Notes that members below the floor rule an action out; nil if there are none.
    ///
    /// - Parameter action: Completes `cannot ...`.
    func refuseBelowFloor(to action: String, _ findings: inout Findings) -> Proposal? {
        seen.floorViolation.map { noteUpgradeNeeded("cannot \(action): \($0)", &findings) }
    }

    @discardableResult
    func noteUpgradeNeeded(
        _ why: String,
        as reason: Reason = .releaseTooOld,
        _ findings: inout Findings
    ) -> Proposal {
        let message = seen.advised(why, upgradeRemedy)
        var note = Note(.unmet, reason, message)
        note.remedy = upgradeRemedy
        findings.add(note)
        return .refuse(for: note)
    }

    /// A Pod below the floor starts no new cluster. Without `spec.image`, it is about to be
    /// recreated with the operator's image.
    func awaitNewerPods(to action: String, _ findings: inout Findings) -> Proposal? {
        guard let why = seen.floorViolation else { return nil }
        guard spec.image == nil else { return refuseBelowFloor(to: action, &findings) }
        return .wait(for: "Pods with the operator's image", because: why, .bootstrapping)
    }
}
