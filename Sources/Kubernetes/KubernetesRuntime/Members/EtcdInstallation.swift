import AgentProtocol
import KubernetesAPI
import Planning

extension MemberImages.Etcd {
    /// A directory of the PVC. With an emptyDir, `kubectl drain` would refuse to evict the Pod.
    private static let directory = EtcdBinary.directory

    /// Makes a Pod's agent run this etcd. Upstream's image has neither a shell nor a C library, so
    /// init containers take a static copier into it, copy etcd out, and check its version.
    ///
    /// - Parameter spec: Of a Pod whose first container is the agent's.
    func install(in spec: inout Object) {
        var containers = spec["containers"].items
        guard var agent = containers.first else { return }
        let copier = "\(Self.directory)/copy-executable"
        let binary = EtcdBinary.installedPath
        var mount: Object = [
            "name": "data", "subPath": "engine", "mountPath": .string(Self.directory),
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

extension Object {
    /// Why an init container keeps this Pod from starting; nil if none has failed.
    var initContainerFailure: Absence? {
        for status in self["status", "initContainerStatuses"].items {
            guard let cause = status.containerFailure else { continue }
            let name = status["name"].stringValue ?? ""
            var absence = Absence("its init container \(name) \(cause)", isTransient: false)
            absence.blamesConfiguration = true
            return absence
        }
        return nil
    }

    /// From a container's status. A failure stands while the container is tried again.
    private var containerFailure: String? {
        var ended = self["state", "terminated"]
        if ended.isNull { ended = self["lastState", "terminated"] }
        if let code = ended["exitCode"].intValue, code != 0 {
            let output = ended["message"].stringValue ?? "exit code \(code)"
            let words = output.split(whereSeparator: { $0.isWhitespace })
            return "failed: \(words.joined(separator: " "))"
        }
        guard let reason = self["state", "waiting", "reason"].stringValue,
            reason != "PodInitializing", reason != "ContainerCreating"
        else { return nil }
        guard let detail = self["state", "waiting", "message"].stringValue else {
            return "cannot start: \(reason)"
        }
        return "cannot start: \(reason) (\(detail))"
    }
}
