import Adapters
package import ClusterAPI
package import KubernetesAPI

extension UserResource {
    /// An invalid object has a `rejection`.
    package init(served object: Object) {
        var declared = Object.named(object.name, in: object.namespace)
        declared["apiVersion"] = .string(Self.apiVersion)
        declared["kind"] = .string(Self.kind)
        declared["spec"] = object["spec"]
        let decoded = Self.decode(declared.tree)
        let errors = decoded.errors + (decoded.resource?.problems(on: .kubernetes) ?? [])
        if let valid = decoded.resource, errors.isEmpty {
            self = valid
        } else {
            self.init(metadata: Metadata(name: object.name, namespace: object.namespace))
            spec.cluster = object["spec", "cluster"].stringValue ?? ""
            // Keep the username, so that the etcd user is not deleted.
            spec.username = object["spec", "username"].stringValue
            rejection = errors.map { "\($0.path): \($0.message)" }.joined(separator: "; ")
        }
        metadata.uid = object.uid
        metadata.generation = object.generation
        status = try? JSON.decode(UserStatus.self, from: object["status"].json.utf8)
    }
}
