package import KubernetesAPI

/// Finds the operator that would carry out an adoption.
package enum OperatorAccount {
    /// The service account of the one operator that watches the namespace.
    ///
    /// - Parameter pods: The Pods of all operators.
    package static func find(
        among pods: [Object],
        watching namespace: String
    ) throws -> (namespace: String, name: String) {
        let flag = "--watch-namespace="
        let watching = pods.filter { pod in
            let arguments = pod["spec", "containers"].items.flatMap { $0["args"].items }
            let watched = arguments.compactMap(\.stringValue).filter { $0.hasPrefix(flag) }
            return watched.isEmpty || watched.contains(flag + namespace)
        }
        if watching.isEmpty, !pods.isEmpty {
            throw refusal(
                "no operator watches namespace \(namespace)",
                remedy: "add it to the chart's value watchNamespaces"
            )
        }
        let accounts = Set(
            watching.map { [$0.namespace, $0["spec", "serviceAccountName"].stringValue ?? ""] }
        )
        guard accounts.count == 1, let account = accounts.first else {
            throw refusal(
                "found \(accounts.isEmpty ? "no running operator" : "several operators")",
                remedy: "pass --operator-service-account"
            )
        }
        return (account[0], account[1])
    }
}
