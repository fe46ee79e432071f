import ClusterAPI
package import ClusterModel
package import Controller
import KubernetesAPI

/// Fills and empties Secrets in other namespaces. It creates none, and takes nothing from them.
package struct CopiedSecrets: CopyStore {
    private let context: ClusterContext

    package init(_ runtime: PodRuntime) {
        context = runtime.context
    }

    package func hasConsent(_ copy: CredentialCopy) async throws(OperatorError) -> Bool {
        try await consenting(copy) != nil
    }

    package func write(
        _ files: [String: String],
        to copy: CredentialCopy
    ) async throws(OperatorError) -> Bool {
        guard var secret = try await consenting(copy) else { return false }
        let data = Object.secretData(files)
        if secret["data"].fields == data.fields { return true }
        secret["data"] = data
        do throws(APIError) {
            // The resource version makes this fail if the consent has been withdrawn since.
            try await context.api.update(.secrets, secret)
        } catch {
            throw OperatorError(.state, error.description)
        }
        return true
    }

    /// Nil unless the Secret exists, and names this user of this cluster.
    private func consenting(_ copy: CredentialCopy) async throws(OperatorError) -> Object? {
        let found: Object?
        do throws(APIError) {
            found = try await context.api.get(
                .secrets,
                namespace: copy.namespace,
                name: copy.secret
            )
        } catch {
            guard error.status == 403 else { throw OperatorError(.state, error.description) }
            throw OperatorError(
                .refused,
                "the operator may not read Secrets in namespace \(copy.namespace)",
                remedy: "add it to watchNamespaces in the operator's chart"
            )
        }
        let consent = found?.annotations[CredentialCopy.consentKey]
        return consent == copy.consent(to: context.name) ? found : nil
    }
}
