package import Controller
package import KubernetesAPI

extension APIServer {
    /// `get`, with its failure as an `OperatorError`.
    package func read(
        _ resource: APIResource,
        _ name: String,
        in namespace: String?
    ) async throws(OperatorError) -> Object? {
        return try await requesting {
            try await self.get(resource, namespace: namespace, name: name)
        }
    }
}

/// Sends requests to the API server, and converts their error.
@discardableResult
package func requesting<Value>(_ body: () async throws -> Value) async throws(OperatorError)
    -> Value
{
    do { return try await body() } catch { throw OperatorError(.state, "\(error)") }
}
