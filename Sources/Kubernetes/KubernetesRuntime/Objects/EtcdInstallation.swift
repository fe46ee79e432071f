import AgentProtocol
import KubernetesAPI
import KubernetesModel

extension MemberImages.Etcd {
    /// A directory of the PVC. With an emptyDir, `kubectl drain` would refuse to evict the Pod.
    private static let directory = EtcdBinary.directory

    /// Makes a Pod's agent run this etcd. Upstream's image has neither a shell nor a C library, so
    /// init containers take a static copier into it, copy etcd out, and check its version.
    ///
    /// - Parameter spec: The spec of a Pod whose first container is the agent's.
    func install(in spec: inout Object) {
        var containers = spec["containers"].items
        guard var agent = containers.first else { return }
        let copier = "\(Self.directory)/copy-executable"
        let binary = EtcdBinary.installedPath
        var mount: Object = [
            "name": .string(PodView.volumeName), "subPath": "engine",
            "mountPath": .string(Self.directory),
        ]

        // Equal resources keep the Pod's QoS class, and satisfy a ResourceQuota.
        var base: Object = [:]
        let shared = [
            "image", "imagePullPolicy", "resources", "securityContext", "terminationMessagePolicy",
        ]
        for key in shared { base[key] = agent[key] }
        base["volumeMounts"] = [mount]

        var prepare = base
        let installed = "/usr/local/bin/copy-executable"
        prepare["name"] = "install-copier"
        prepare["command"] = .strings([installed, installed, copier])

        var copy = base
        copy["name"] = "copy-etcd"
        copy["image"] = .string(image)
        copy["imagePullPolicy"] = .null
        copy["command"] = .strings([copier, "/usr/local/bin/etcd", binary])

        var arguments: [String] = agent["args"].items.compactMap { $0.stringValue }
        arguments += ["--etcd", binary, "--etcd-version", version]
        var check = base
        check["name"] = "check-etcd"
        check["command"] = agent["command"]
        check["args"] = .strings(arguments + ["--check-etcd"])

        mount["readOnly"] = true
        let mounts: [Object] = agent["volumeMounts"].items + [mount]
        agent["volumeMounts"] = .list(mounts)
        agent["args"] = .strings(arguments)
        containers[0] = agent

        spec["initContainers"] = [prepare, copy, check]
        spec["containers"] = .list(containers)
    }
}
