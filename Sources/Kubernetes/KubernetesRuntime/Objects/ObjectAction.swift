package import ClusterAPI
package import KubernetesAPI

/// The purpose of a plan for a cluster's Pods and PVCs.
package enum ObjectGoal: Hashable, Sendable {
    /// Matching the record, in every reconcile.
    case upkeep
    /// Running an agent on each PVC, to rebuild a lost record.
    case rebuild
    /// The planner's step that starts a member.
    case start(member: String)
    /// The planner's step that stops a member whose agent is below the floor.
    case stop(member: String)
    /// The planner's step that trashes a removed member's data.
    case trash(member: String)
    /// The planner's step that releases a reserved seed, whose data may have been deleted.
    case releaseSeed(String, isEmpty: Bool)
    /// The planner's step that deletes expired trash.
    case purge(ClaimView)
    /// `deletionPolicy: Delete`, once the cluster and its Pods are gone.
    case deleteData([ClaimView])

    /// Whether this is a planner step, which `DisruptionBudget` has already admitted.
    var isAdmittedStep: Bool {
        switch self {
        case .start, .stop, .trash, .releaseSeed, .purge: true
        case .upkeep, .rebuild, .deleteData: false
        }
    }
}

/// One write to a Pod or PVC, and why.
package struct ObjectAction: Hashable, Sendable {
    package enum Change: Hashable, Sendable {
        case createPod(Object)
        case createClaim(Object)
        case deletePod(PodView)
        /// Does not wait for the kubelet, so the Pod may keep running. Never used for a member.
        case forceDeletePod(PodView)
        case deleteClaim(ClaimView)
        /// Without a time, the PVC never expires.
        case trashClaim(ClaimView, at: Timestamp?)
        case expandClaim(ClaimView, to: Quantity)
        case markClaimUsed(ClaimView)
        case patchPod(PodView, metadata: Object)
        case patchClaim(ClaimView, metadata: Object)

        var isOfClaim: Bool {
            switch self {
            case .createPod, .deletePod, .forceDeletePod, .patchPod: false
            case .createClaim, .deleteClaim, .trashClaim, .expandClaim, .markClaimUsed, .patchClaim:
                true
            }
        }
    }

    /// The name of the Pod that the action is for. If one action fails, that Pod's later ones are
    /// skipped.
    package let owner: String
    package let change: Change
    package let reason: String

    package init(_ change: Change, for owner: String, because reason: String) {
        self.owner = owner
        self.change = change
        self.reason = reason
    }

    /// The action's journal entry; nil for a change of metadata, which is not journaled.
    var entry: (kind: String, text: String, target: String)? {
        switch change {
        case .createPod(let pod): ("CreatePod", "create Pod \(pod.name)", pod.name)
        case .createClaim(let claim): ("CreateClaim", "create PVC \(claim.name)", claim.name)
        case .deletePod(let pod): ("DeletePod", "delete Pod \(pod.name)", pod.name)
        case .forceDeletePod(let pod): ("DeletePod", "force-delete Pod \(pod.name)", pod.name)
        case .deleteClaim(let claim): ("DeleteClaim", "delete PVC \(claim.name)", claim.name)
        case .trashClaim(let claim, _): ("TrashClaim", "trash PVC \(claim.name)", claim.name)
        case .expandClaim(let claim, let size):
            ("ExpandClaim", "expand PVC \(claim.name) to \(size)", claim.name)
        case .markClaimUsed, .patchPod, .patchClaim: nil
        }
    }
}

/// Why the API server did not create a Pod or PVC.
enum Rejection: Sendable {
    case podQuota
    case claimQuota
    /// Admission has refused the Pod.
    case refusedPod
    /// The API server or a webhook has failed, which says nothing about the Pod.
    case serverError
    /// An object that the Pod needs has its name taken by one that is not the cluster's.
    case nameTaken

    init?(_ error: APIError, of change: ObjectAction.Change) {
        switch change {
        case .createPod where error.exceedsQuota: self = .podQuota
        case .createClaim where error.exceedsQuota: self = .claimQuota
        case .createPod where error.status >= 500: self = .serverError
        case .createPod where error.status == 403: self = .refusedPod
        default: return nil
        }
    }
}
