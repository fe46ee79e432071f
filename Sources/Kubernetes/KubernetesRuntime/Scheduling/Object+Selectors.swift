import KubernetesAPI

/// Selectors and taints, as Kubernetes evaluates them.
extension Object {
    /// Whether this `LabelSelector` matches. A missing selector matches nothing.
    func selects(labels: [String: String]) -> Bool {
        !isNull && self["matchLabels"].stringFields.allSatisfy { labels[$0.key] == $0.value }
            && self["matchExpressions"].items.allSatisfy { $0.holds(for: labels) }
    }

    /// Whether this `NodeSelector` matches. A missing selector matches every node.
    func selects(node: Object) -> Bool {
        if isNull { return true }
        let labels = node.labels
        return self["nodeSelectorTerms"].items.contains { term in
            let (expressions, fields) = (term["matchExpressions"].items, term["matchFields"].items)
            if expressions.isEmpty, fields.isEmpty { return false }
            return expressions.allSatisfy { $0.holds(for: labels) }
                && fields.allSatisfy { $0.holds(for: ["metadata.name": node.name]) }
        }
    }

    private func holds(for labels: [String: String]) -> Bool {
        let value = labels[self["key"].stringValue ?? ""]
        let values = self["values"].items.map(\.stringValue)
        switch self["operator"].stringValue {
        case "In": return values.contains(value)
        case "NotIn": return !values.contains(value)
        case "Exists": return value != nil
        case "DoesNotExist": return value == nil
        case let comparison:
            guard let own = Int64(value ?? ""), case let text?? = values.first,
                let bound = Int64(text)
            else { return false }
            return comparison == "Gt" ? own > bound : own < bound
        }
    }

    /// The taints that keep a new Pod off this Node. A cordon counts before its taint is set.
    func taints(despite tolerations: [Object]) -> [Object] {
        var taints = self["spec", "taints"].items
        if self["spec", "unschedulable"] == true {
            taints.append(["key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"])
        }
        return taints.filter { taint in
            taint["effect"] != "PreferNoSchedule" && !tolerations.contains { $0.tolerates(taint) }
        }
    }

    /// Kubernetes and autoscalers set it while a node is unhealthy, starting or shutting down.
    var isPassingTaint: Bool {
        let key = self["key"].stringValue ?? ""
        let prefixes = ["node.kubernetes.io/", "node.cloudprovider.kubernetes.io/"]
        return NodeView.drainTaints.contains(key) || prefixes.contains(where: key.hasPrefix)
    }

    private func tolerates(_ taint: Object) -> Bool {
        func allows(_ field: String, ifEmpty: Bool) -> Bool {
            let own = self[field].stringValue ?? ""
            return own == taint[field].stringValue ?? "" || ifEmpty && own.isEmpty
        }
        return allows("key", ifEmpty: true) && allows("effect", ifEmpty: true)
            && (self["operator"] == "Exists" || allows("value", ifEmpty: false))
    }
}
