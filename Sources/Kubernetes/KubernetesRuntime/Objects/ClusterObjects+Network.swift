import AgentProtocol
import ClusterAPI
import ClusterModel
package import KubernetesAPI
import KubernetesModel

extension ClusterObjects {
    /// The chart sets this label on the operator's Pods.
    private static let operatorLabels = ["app.kubernetes.io/component": "etcd-operator"]

    /// Only voters are ever ready, so the selector does not depend on the voter label.
    package var clientService: Object {
        var service = ownedObject(record.name)
        service["spec", "selector"] = .strings(incarnationLabels)
        let settings = record.accepted.spec.service
        for (key, value) in settings.labels { service["metadata", "labels", key] = .string(value) }
        for (key, value) in settings.annotations {
            service["metadata", "annotations", key] = .string(value)
        }
        let options = [
            "type": settings.type, "trafficDistribution": settings.trafficDistribution,
            "externalTrafficPolicy": settings.externalTrafficPolicy,
            "loadBalancerClass": settings.loadBalancerClass,
        ]
        for case (let key, let value?) in options { service["spec", key] = .string(value) }
        if !settings.loadBalancerSourceRanges.isEmpty {
            service["spec", "loadBalancerSourceRanges"] = .strings(
                settings.loadBalancerSourceRanges
            )
        }
        var port = clientPort
        if let number = settings.port {
            port["targetPort"] = port["port"]
            port["port"] = .integer(number)
        }
        if let number = settings.nodePort { port["nodePort"] = .integer(number) }
        service["spec", "ports"] = [port]
        return service
    }

    package var peerService: Object {
        var service = ownedObject("\(record.name)-peers")
        service["spec", "clusterIP"] = "None"
        // Members must find each other before any is ready.
        service["spec", "publishNotReadyAddresses"] = true
        service["spec", "selector"] = .strings(clusterLabels)
        service["spec", "selector", MetadataKey.role] = "member"
        service["spec", "ports"] = [clientPort, peerPort]
        return service
    }

    private var clientPort: Object {
        let isSecure = record.members.allSatisfy { member in
            member.launch.map { !$0.servesPlaintext } ?? !record.applied.spec.tls.servesPlaintext
        }
        return servicePort("client", 2379, isSecure: isSecure)
    }

    private var peerPort: Object {
        servicePort("peer", 2380, isSecure: record.members.allSatisfy { $0.hasPeerTLS })
    }

    /// The name stays the same with TLS, because ServiceMonitors and Ingresses refer to it.
    private func servicePort(_ name: String, _ number: Int64, isSecure: Bool) -> Object {
        var port: Object = ["name": .string(name), "port": .integer(number)]
        if isSecure { port["appProtocol"] = "https" }
        return port
    }

    package func networkPolicy(operatorNamespace: String) -> Object {
        func ports(_ numbers: [Int]) -> Object {
            .list(numbers.map { ["protocol": "TCP", "port": .integer(Int64($0))] })
        }
        let own: Object = ["matchLabels": .strings(clusterLabels)]
        var controller: Object = ["podSelector": ["matchLabels": .strings(Self.operatorLabels)]]
        controller["namespaceSelector", "matchLabels", "kubernetes.io/metadata.name"] =
            .string(operatorNamespace)
        var clients: [Object] = record.accepted.spec.networkPolicy.from.map { Object($0) }
        if clients.isEmpty { clients = [["podSelector": [:]]] }
        var clientPorts = [2379]
        if record.usesMetricsPorts { clientPorts.append(ClusterRecord.Slot.podMetricsPort) }

        var policy = ownedObject(record.name)
        policy["spec", "podSelector"] = own
        policy["spec", "policyTypes"] = ["Ingress"]
        policy["spec", "ingress"] = [
            ["from": [["podSelector": own]]],
            ["from": [controller], "ports": ports([2379, 2380, Int(AgentClient.port)])],
            ["from": .list(clients), "ports": ports(clientPorts)],
        ]
        let consenting = Set((record.credentialCopies ?? []).map(\.namespace)).sorted()
        if consenting.isEmpty { return policy }
        let teams: [Object] = consenting.map { name in
            ["namespaceSelector": ["matchLabels": ["kubernetes.io/metadata.name": .string(name)]]]
        }
        let rule: Object = ["from": .list(teams), "ports": ports([2379])]
        policy["spec", "ingress"] = .list(policy["spec", "ingress"].items + [rule])
        return policy
    }

    /// The names and addresses by which clients outside Kubernetes reach this Service.
    func externalNames(of service: Object) -> [String] {
        let settings = record.accepted.spec.service
        // ExternalDNS reads the second annotation from 0.22.
        var names = ["external-dns.alpha.kubernetes.io", "external-dns.kubernetes.io"]
            .compactMap { settings.annotations["\($0)/hostname"] }
            .flatMap { $0.split { $0 == "," || $0.isWhitespace }.map(String.init) }
        if settings.isLoadBalancer {
            for entry in service["status", "loadBalancer", "ingress"].items {
                names += [entry["ip"], entry["hostname"]].compactMap { $0.stringValue }
            }
        }
        // One name that no certificate can have must not stop renewals.
        return names.compactMap { try? NetworkAddress(parsing: $0).text }
            .map { $0.hasSuffix(".") ? String($0.dropLast()) : $0 }
    }
}

extension ClusterSpec {
    func serviceURL(of cluster: ClusterName) -> String {
        let scheme = tls.isEnabled ? "https" : "http"
        return "\(scheme)://\(cluster.name).\(cluster.namespace).svc:\(service.port ?? 2379)"
    }
}
