import KubernetesAPI
import OperatorSimulator
import SimulationKit

/// The API server's admission of new objects.
extension KubernetesWorld {
    private static let quotaName = "pods"

    /// Returns the object with its defaults.
    func admit(_ object: Object, as resource: APIResource) throws(APIError) -> Object {
        if resource == .pods { try admit(pod: object) }
        guard resource == .claims, object["spec", "storageClassName"].isNull else { return object }
        var claim = object
        claim["spec", "storageClassName"] = .string(Self.defaultClass)
        return claim
    }

    private func admit(pod: Object) throws(APIError) {
        if let name = pod["spec", "serviceAccountName"].stringValue, missingAccounts.contains(name)
        {
            let message = "serviceaccount \"\(name)\" not found"
            throw APIError(status: 403, reason: "Forbidden", message: message)
        }
        if isActive(.webhookOutage) {
            throw APIError(status: 500, reason: "InternalError", message: "failed calling webhook")
        }
        if isActive(.podQuota), store.all(.pods).count >= podQuota {
            let message =
                "exceeded quota: \(Self.quotaName), requested: pods=1, "
                + "used: pods=\(store.all(.pods).count), limited: pods=\(podQuota)"
            throw APIError(status: 403, reason: "Forbidden", message: message)
        }
    }

    /// Brings the ResourceQuota of `Fault.podQuota` up to date. Nothing watches it, so it is enough
    /// to do so before a read.
    func publishQuota() {
        guard isActive(.podQuota) else { return store.remove(.quotas, Self.quotaName) }
        var quota = Object.named(Self.quotaName, in: "default")
        quota["spec", "hard", "pods"] = .string("\(podQuota)")
        quota["status", "hard", "pods"] = .string("\(podQuota)")
        quota["status", "used", "pods"] = .string("\(store.all(.pods).count)")
        store.put(.quotas, quota)
    }

    func createAccount(_ name: String) {
        guard missingAccounts.remove(name) != nil else { return }
        note(.ask, "the user creates ServiceAccount \(name)")
    }
}
