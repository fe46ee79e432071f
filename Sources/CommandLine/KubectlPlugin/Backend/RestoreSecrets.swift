import ClusterAPI
import KubernetesAPI
import Verbs

/// The Secrets in which `restore --from-url` keeps its URLs. Each restore gets a new one, so that a
/// failed command leaves a pending restore as it was. The EtcdCluster owns them.
struct RestoreSecrets {
    static let key = "url"
    /// Its value is the cluster's name. A Secret that a user has created lacks it.
    private static let label = "etcd-operator.dev/restore-url"

    let cluster: KubernetesCluster

    var baseName: String { "\(cluster.object.name)-restore-url" }

    /// Advice for a dry run, which creates nothing.
    var manualCreation: String {
        "the patch needs the URL in a Secret: run `kubectl create secret generic \(baseName) "
            + "--namespace=\(cluster.object.namespace) --from-file=\(Self.key)=FILE`"
    }

    /// Returns the new Secret's name. kubectl reads the URL from its standard input.
    func create(holding url: String) throws -> String {
        var owner = Object.null
        owner["apiVersion"] = .string(EtcdCluster.apiVersion)
        owner["kind"] = .string(EtcdCluster.kind)
        owner["name"] = .string(cluster.object.name)
        owner["uid"] = .string(cluster.object.uid)
        var secret: Object = ["apiVersion": "v1", "kind": "Secret"]
        secret["metadata", "generateName"] = .string("\(baseName)-")
        secret["metadata", "namespace"] = .string(cluster.object.namespace)
        secret["metadata", "labels", Self.label] = .string(cluster.object.name)
        secret["metadata", "ownerReferences"] = .list([owner])
        secret["stringData", Self.key] = .string(url)
        do {
            return try cluster.kubectl.object(["create", "--filename=-"], input: secret.json).name
        } catch {
            throw CommandFailure(
                .failed,
                "cannot create a Secret for the URL in namespace \(cluster.object.namespace), so "
                    + "nothing changed",
                remedy: "check that you may create Secrets there, or name an existing one in "
                    + EtcdCluster.restoreSecretPath
            )
        }
    }

    func delete(_ name: String) {
        runDelete(["secrets/\(name)"], "Secret \(name)")
    }

    /// Deletes the Secrets of earlier restores.
    func deleteAll(except kept: String?) {
        let selector = "\(Self.label)=\(cluster.object.name)"
        var arguments: [String] = ["secrets", "--selector=\(selector)"]
        if let kept { arguments.append("--field-selector=metadata.name!=\(kept)") }
        runDelete(arguments, "the earlier Secrets with the label \(selector)")
    }

    /// A failure is only a warning, because Kubernetes deletes the Secrets with the cluster.
    private func runDelete(_ arguments: [String], _ what: String) {
        let command: [String] = ["delete"] + arguments + ["--ignore-not-found", "--wait=false"]
        let result = try? cluster.kubectl.start(command, pipes: .output).finish()
        if result?.code == 0 { return }
        Terminal.standardError.write("warning: cannot delete \(what)\n")
    }
}
