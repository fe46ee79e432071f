import KubernetesAPI

/// The warning that is added to a status when the installed CRD accepts only part of it.
enum OutdatedCRDWarning {
    private static let start = "the CRDs are outdated"

    static func text(for gaps: [SchemaGap]) -> String {
        let missing = gaps.map { $0.description }.sorted().joined(separator: ", ")
        return "\(start), so the status lacks \(missing); with the operator's release, run: "
            + "etcd-operator crd | kubectl apply --server-side --force-conflicts -f -"
    }

    /// - Parameter hasWarnings: Whether the CRD has `status.warnings`. If not, the warning follows
    ///   the message of the condition Ready.
    static func add(for gaps: [SchemaGap], to status: Object, hasWarnings: Bool) -> Object {
        let warning = text(for: gaps)
        guard hasWarnings else {
            return changeReadyMessage(of: status) { $0.isEmpty ? warning : "\($0); \(warning)" }
        }
        var result = status
        result["warnings"] = .list(status["warnings"].items + [Object.string(warning)])
        return result
    }

    /// A status that was read back from the API server may have the warning already.
    static func remove(from status: Object) -> Object {
        var result = changeReadyMessage(of: status) { message in
            if message.hasPrefix(start) { return "" }
            guard let found = message.firstRange(of: "; \(start)") else { return message }
            return String(message[..<found.lowerBound])
        }
        let others = status["warnings"].items.filter { $0.stringValue?.hasPrefix(start) != true }
        result["warnings"] = others.isEmpty ? Object.null : Object.list(others)
        return result
    }

    private static func changeReadyMessage(of status: Object, _ change: (String) -> String)
        -> Object
    {
        var conditions = status["conditions"].items
        guard let index = conditions.firstIndex(where: { $0["type"].stringValue == "Ready" }) else {
            return status
        }
        let message = change(conditions[index]["message"].stringValue ?? "")
        conditions[index]["message"] = .string(message)
        var result = status
        result["conditions"] = .list(conditions)
        return result
    }
}
