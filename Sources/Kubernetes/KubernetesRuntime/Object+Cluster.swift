import ClusterAPI
import Controller
import KubernetesAPI
import KubernetesModel

extension Object {
    var clusterName: ClusterName { ClusterName(namespace: namespace, name: name) }

    var labeledCluster: ClusterName? {
        label(MetadataKey.cluster).map { ClusterName(namespace: namespace, name: $0) }
    }

    var creationTime: Timestamp? {
        self["metadata", "creationTimestamp"].stringValue.flatMap { Timestamp($0) }
    }

    /// Identifies this EtcdCluster in an Event or an owner reference.
    var clusterReference: Object {
        [
            "apiVersion": .string(APIResource.etcdClusters.apiVersion),
            "kind": .string(APIResource.etcdClusters.kind),
            "name": .string(name),
            "uid": .string(uid),
        ]
    }

    /// Makes this EtcdCluster an object's controller.
    var asOwner: Object {
        var reference = clusterReference
        reference["controller"] = true
        return reference
    }

    /// An empty ConfigMap with a cluster's labels.
    static func configMap(_ name: String, of cluster: ClusterName) -> Object {
        var object = Object.named(name, in: cluster.namespace)
        object["metadata", "labels"] = [
            "app.kubernetes.io/name": "etcd",
            "app.kubernetes.io/managed-by": "etcd-operator",
            MetadataKey.cluster: .string(cluster.name),
        ]
        return object
    }
}

extension APIResource {
    init<Kind: Resource>(of type: Kind.Type) {
        self.init(group: Kind.group, version: Kind.version, plural: Kind.plural, kind: Kind.kind)
    }
}

extension Resource {
    /// Writes an EtcdBackup's or EtcdUser's status. Does nothing if the object has been deleted.
    func publishStatus(to api: any APIServer) async throws(OperatorError) {
        guard let status else { return }
        var object = Object.named(metadata.name, in: metadata.namespace)
        object["metadata", "uid"] = .string(metadata.uid)
        object["status"] = Object(FieldTree(encoding: status))
        do throws(APIError) {
            try await api.apply(APIResource(of: Self.self), object, status: true)
        } catch {
            if error.isNotFound || error.isConflict { return }
            throw OperatorError(.state, error.description)
        }
    }
}
