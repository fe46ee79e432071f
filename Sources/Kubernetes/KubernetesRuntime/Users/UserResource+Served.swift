package import ClusterAPI
import Controller
package import KubernetesAPI
import Logging
import Planning
import StateFiles
import SystemClock

extension APIResource {
    static let etcdUsers = APIResource(of: UserResource.self)
}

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
            // It keeps the etcd user from being deleted.
            spec.username = object["spec", "username"].stringValue
            rejection = errors.map { "\($0.path): \($0.message)" }.joined(separator: "; ")
        }
        metadata.uid = object.uid
        metadata.generation = object.generation
        status = try? JSON.decode(UserStatus.self, from: object["status"].json.utf8)
    }
}

extension Object {
    /// The cluster of this EtcdUser.
    var userCluster: ClusterName {
        ClusterName(namespace: namespace, name: self["spec", "cluster"].stringValue ?? "")
    }
}

extension DeclaredUsers {
    init(of cluster: ClusterName, in informer: Informer) {
        // Read first: the objects of an informer that has just synced would be missed.
        let isComplete = informer.hasSynced
        let own = informer.objects(in: cluster.description).filter { !$0.isTerminating }
        self.init(own.map { UserResource(served: $0) }, isComplete: isComplete)
    }
}

/// Gives a status to the EtcdUsers that no worker will see, because their cluster does not exist.
func reportUnmatched(users: Informer, _ clusters: Informer, api: any APIServer, logger: Logger)
    async
{
    for object in users.objects {
        let cluster = object.userCluster
        guard clusters.object(namespace: cluster.namespace, name: cluster.name) == nil else {
            continue
        }
        var user = UserResource(served: object)
        var status = user.status ?? UserStatus()
        (status.observedGeneration, status.usage) = (object.generation, nil)
        let message = "EtcdCluster \(cluster) does not exist"
        status.setReady(false, reason: Reason.clusterNotFound.rawValue, message, at: wallNow())
        if status == user.status { continue }
        user.status = status
        do throws(OperatorError) {
            try await user.publishStatus(to: api)
        } catch {
            logger.warning("cannot write an EtcdUser's status", metadata: ["error": "\(error)"])
            return
        }
    }
}
