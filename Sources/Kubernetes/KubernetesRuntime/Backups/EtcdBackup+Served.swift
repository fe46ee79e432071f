import Adapters
package import ClusterAPI
import Controller
package import KubernetesAPI
import Logging

extension APIResource {
    static let etcdBackups = APIResource(of: EtcdBackup.self)
}

extension EtcdBackup {
    /// The API server has validated the object. Its status is read only in the phase `Taken`.
    init(served object: Object) {
        self.init(
            metadata: Metadata(name: object.name, namespace: object.namespace, uid: object.uid)
        )
        metadata.generation = object.generation
        spec.cluster = object["spec", "cluster"].stringValue ?? ""
        guard object.backupPhase == Status.Phase.taken.rawValue else { return }
        status = Status(.taken, message: object["status", "message"].stringValue)
        status?.backup = object["status", "backup"].stringValue
    }

    /// Writes the status with the conditions that Helm, Flux and Argo CD wait for.
    func publishWithConditions(to api: any APIServer, at now: Timestamp) async throws(OperatorError)
    {
        guard var status else { return }
        // The conditions are those of an EtcdUser.
        var model = UserStatus()
        model.observedGeneration = metadata.generation
        model.setReady(
            status.phase == .taken,
            reason: status.reason ?? status.phase.rawValue,
            status.message ?? "",
            isStalled: status.reason != nil,
            at: now
        )
        status.conditions = model.conditions
        status.observedGeneration = metadata.generation
        var published = self
        published.status = status
        try await published.publishStatus(to: api)
    }

    /// Sorted by name.
    package static func requests(for cluster: ClusterName, in objects: [Object]) -> [EtcdBackup] {
        let all: [EtcdBackup] = objects.map { EtcdBackup(served: $0) }
        return all.filter { $0.cluster == cluster }.sorted { $0.metadata.name < $1.metadata.name }
    }

    /// The sorted names of the requests that the plugin's `backup create` has not generated.
    package static func keptNames(for cluster: ClusterName, in objects: [Object]) -> [String] {
        let prefix = generatedPrefix(for: cluster)
        let declared = objects.filter { $0["metadata", "generateName"].stringValue != prefix }
        return requests(for: cluster, in: declared).map(\.metadata.name)
    }
}

/// Gives a status to the EtcdBackups that no worker will see, because their cluster does not exist.
func reportUnmatched(
    _ backups: Informer,
    _ clusters: Informer,
    api: any APIServer,
    logger: Logger
) async {
    for object in backups.objects where object.backupPhase.isEmpty {
        var request = EtcdBackup(served: object)
        let cluster = clusters.object(namespace: object.namespace, name: request.spec.cluster)
        guard cluster == nil else { continue }
        let message = "EtcdCluster \(request.cluster) does not exist"
        request.status = EtcdBackup.Status(.pending, message: message)
        do throws(OperatorError) {
            try await request.publishWithConditions(to: api, at: wallNow())
        } catch {
            logger.warning("cannot write an EtcdBackup's status", metadata: ["error": "\(error)"])
            return
        }
    }
}

extension Object {
    fileprivate var backupPhase: String { self["status", "phase"].stringValue ?? "" }
}
