import ClusterAPI
package import KubernetesAPI

/// What a ResourceQuota states when it refuses a Pod.
///
/// Admission adds costs that no spec shows, such as a LimitRange's defaults and a RuntimeClass's
/// overhead. Only the refusal has the true amounts.
package struct QuotaRefusal: Sendable {
    package let quota: String
    /// By resource, in thousandths. Only the exceeded resources are stated.
    private let excess: [String: Double]

    /// Reads `exceeded quota: NAME, requested: a=1,b=2, used: …, limited: …`. Nil if Kubernetes has
    /// worded it otherwise, and the refusal then stands.
    package init?(_ error: APIError) {
        let start = "exceeded quota: "
        guard error.exceedsQuota, let found = error.message.text.firstRange(of: start) else {
            return nil
        }
        let parts = error.message.text[found.upperBound...].split(separator: ", ")
        guard parts.count == 4, let requested = Self.amounts("requested:", in: parts[1]),
            let used = Self.amounts("used:", in: parts[2]),
            let limited = Self.amounts("limited:", in: parts[3])
        else { return nil }
        var excess: [String: Double] = [:]
        for (resource, amount) in requested {
            guard let before = used[resource], let limit = limited[resource] else { return nil }
            excess[resource] = before + amount - limit
        }
        self.excess = excess
        quota = String(parts[0])
    }

    private static func amounts(_ label: String, in part: Substring) -> [String: Double]? {
        let words = part.split(separator: " ")
        guard words.count == 2, words[0] == label else { return nil }
        var amounts: [String: Double] = [:]
        for entry in words[1].split(separator: ",") {
            let sides = entry.split(separator: "=")
            guard sides.count == 2, let amount = Object.string(String(sides[1])).amount else {
                return nil
            }
            amounts[String(sides[0])] = amount
        }
        return amounts.isEmpty ? nil : amounts
    }

    /// Whether the refused Pod fits once this one, as the API server has it, is gone.
    package func isLifted(byDeleting old: Object) -> Bool {
        excess.allSatisfy { resource, amount in amount <= old.share(ofQuota: resource) }
    }
}
