import ClusterAPI
package import KubernetesAPI

/// Requests, limits and quotas. Amounts are in thousandths, which makes those of CPUs whole.
extension Object {
    static let computeResources = ["cpu", "memory", "ephemeral-storage"]

    /// This quantity's amount; nil if it is none.
    var amount: Double? {
        if isNull { return nil }
        let text = stringValue ?? json
        if text.hasSuffix("m") { return Double(text.dropLast()) }
        let units = Double(text) ?? (try? Quantity(parsing: text)).map { Double($0.bytes) }
        return units.map { ($0 * 1000).rounded() }
    }

    /// This container's request, which defaults to its limit.
    func request(of resource: String) -> Double? {
        self["resources", "requests", resource].amount ?? limit(of: resource)
    }

    private func limit(of resource: String) -> Double? {
        self["resources", "limits", resource].amount
    }

    /// At least what this Pod counts toward one entry of a ResourceQuota, such as `limits.cpu`.
    func share(ofQuota entry: String) -> Double {
        if entry == "pods" || entry == "count/pods" { return 1000 }
        let isLimit = entry.hasPrefix("limits.")
        let resource = String(entry.trimmingPrefix(isLimit ? "limits." : "requests."))
        let sidecars = self["spec", "initContainers"].items.filter {
            $0["restartPolicy"] == "Always"
        }
        let amounts: [Double] = (self["spec", "containers"].items + sidecars).compactMap {
            isLimit ? $0.limit(of: resource) : $0.request(of: resource)
        }
        if isLimit, amounts.isEmpty { return 0 }
        return amounts.reduce(self["spec", "overhead", resource].amount ?? 0, +)
    }

    private var hasCrossNamespaceAffinity: Bool {
        ["podAffinity", "podAntiAffinity"].contains { kind in
            let rules = self["spec", "affinity", kind]
            let required = rules["requiredDuringSchedulingIgnoredDuringExecution"].items
            let preferred = rules["preferredDuringSchedulingIgnoredDuringExecution"].items
            let terms: [Object] = required + preferred.map { $0["podAffinityTerm"] }
            return terms.contains {
                !$0["namespaces"].items.isEmpty || !$0["namespaceSelector"].isNull
            }
        }
    }

    /// Whether this ResourceQuota's scopes select a Pod. Those that no edit can change are taken to
    /// match.
    package func counts(_ pod: Object) -> Bool {
        let plain: [Object] = self["spec", "scopes"].items.map {
            ["scopeName": $0, "operator": "Exists"]
        }
        let name = pod["spec", "priorityClassName"]
        let hasResources = pod["spec", "containers"].items.contains { container in
            ["cpu", "memory"].contains { container.request(of: $0) != nil }
        }
        return (plain + self["spec", "scopeSelector", "matchExpressions"].items).allSatisfy {
            scope in
            switch (scope["scopeName"].stringValue, scope["operator"].stringValue) {
            case ("BestEffort", _): !hasResources
            case ("NotBestEffort", _): hasResources
            case ("CrossNamespacePodAffinity", _): pod.hasCrossNamespaceAffinity
            case ("PriorityClass", "In"): scope["values"].items.contains(name)
            case ("PriorityClass", "NotIn"): !scope["values"].items.contains(name)
            case ("PriorityClass", "Exists"): !name.isNull
            case ("PriorityClass", "DoesNotExist"): name.isNull
            default: true
            }
        }
    }

    /// Whether this ResourceQuota admits the Pod `new` once `old` is gone.
    ///
    /// What `new` leaves unset is expected to be filled in by admission as it was for `old`.
    package func admits(_ new: Object, insteadOf old: Object) -> Bool {
        func growth(_ amount: (Object) -> Double?) -> Double {
            new["spec", "containers"].items.reduce(0) { sum, container in
                let former = old["spec", "containers"].items.first {
                    $0["name"] == container["name"]
                }
                let before: Double = former.flatMap(amount) ?? 0
                return sum + (amount(container) ?? before) - before
            }
        }
        var growths: [String: Double] = ["pods": 0, "count/pods": 0]
        for resource in Self.computeResources {
            growths[resource] = growth { $0.request(of: resource) }
            growths["requests.\(resource)"] = growths[resource]
            growths["limits.\(resource)"] = growth { $0.limit(of: resource) }
        }
        return growths.allSatisfy { key, growth in
            guard let hard = self["status", "hard", key].amount else { return true }
            return (self["status", "used", key].amount ?? 0) + growth <= hard
        }
    }
}
