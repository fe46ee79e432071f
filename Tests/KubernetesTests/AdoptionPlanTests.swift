import AdoptionPlan
import ClusterAPI
import ClusterModel
import Controller
import FoundationEssentials
import KubernetesAPI
import PKI
import Testing

/// How the plugin plans the adoption of a StatefulSet.
@Suite struct AdoptionPlanTests {
    /// A namespace with the StatefulSet `etcd` of one member, and its headless Service.
    private struct Release: APIServer {
        var container: Object = ["name": "etcd"]
        var volumes: [Object] = []
        var spec: Object = [:]
        var options = AdoptionOptions()
        var version = EtcdVersion(3, 6, 4)
        var requiresLogin = false
        var scheme = "http"
        var peerHost = "etcd-0.etcd-headless.shop.svc.cluster.local"
        var objects: [APIResource: [Object]] = [
            .services: [
                [
                    "metadata": ["name": "etcd-headless"],
                    "spec": ["clusterIP": "None", "selector": ["app": "etcd"]],
                ]
            ]
        ]

        func send(_ request: APIRequest) async throws(APIError) -> Object {
            #expect(!request.isWrite)
            let all = objects[request.resource] ?? []
            if request.verb == .list { return ["items": .list(all)] }
            guard let found = all.first(where: { $0.name == request.name }) else {
                throw APIError(status: 404, reason: "NotFound", message: "not found")
            }
            return found
        }

        mutating func addSecret(_ name: String, _ values: [String: String]) {
            let data = values.mapValues { Data($0.utf8).base64EncodedString() }
            objects[.secrets, default: []].append([
                "metadata": ["name": .string(name)], "data": .strings(data),
            ])
        }

        mutating func mount(_ source: Object, at path: String) {
            var volume = source
            volume["name"] = .string(path)
            volumes.append(volume)
            let mount: Object = ["name": .string(path), "mountPath": .string(path)]
            container["volumeMounts"] = .list(container["volumeMounts"].items + [mount])
        }

        mutating func setVariables(_ values: [String: String]) {
            container["env"] = .list(
                values.map { ["name": .string($0.key), "value": .string($0.value)] }
            )
        }

        func plan() async throws -> AdoptionPlan {
            var statefulSet: Object = [
                "metadata": ["name": "etcd", "namespace": "shop"], "spec": spec,
                "status": ["readyReplicas": 1],
            ]
            statefulSet["spec", "serviceName"] = "etcd-headless"
            if spec["selector"].isNull {
                statefulSet["spec", "selector", "matchLabels", "app"] = "etcd"
            }
            statefulSet["spec", "template"] = [
                "metadata": ["labels": ["app": "etcd"]],
                "spec": ["containers": [container], "volumes": .list(volumes)],
            ]
            let entry = MemberList.Entry(
                id: "e0",
                name: "etcd-0",
                isLearner: false,
                peerURLs: ["\(scheme)://\(peerHost):2380"],
                clientURLs: ["\(scheme)://etcd.shop.svc:2379"]
            )
            let report = SourceCluster.Report(
                list: MemberList(clusterID: "c1", entries: [entry]),
                versions: [version],
                dbSize: 1 << 20,
                requiresLogin: requiresLogin
            )
            let source = try await SourceCluster.read(statefulSet, options, api: self)
            let now = Timestamp(seconds: Int64(Date().timeIntervalSince1970))
            return try await .make(for: source, report, at: now)
        }

        func refusal() async -> String {
            await #expect(throws: OperatorError.self) { try await plan() }?.description ?? ""
        }
    }

    @Test
    func `adoption copies etcd's environment settings, root password and JWT key into the spec`()
        async throws
    {
        var release = Release()
        release.requiresLogin = true
        release.setVariables([
            "ETCD_ROOT_PASSWORD_FILE": "/secrets/password", "ETCD_AUTO_COMPACTION_RETENTION": "2",
            "ETCD_AUTH_TOKEN": "jwt,priv-key=/token/key.pem,sign-method=RS256",
            "ETCD_DISASTER_RECOVERY": "no", "ETCD_MAX_WALS": "9",
        ])
        release.addSecret("etcd", ["password": "hidden"])
        release.addSecret("etcd-jwt", ["key.pem": "hidden"])
        release.mount(["projected": ["sources": [["secret": ["name": "etcd"]]]]], at: "/secrets")
        release.mount(["secret": ["secretName": "etcd-jwt"]], at: "/token/")
        let plan = try await release.plan()
        let spec = Object(plan.cluster.brief)["spec"]
        #expect(spec["adopt", "endpoint"] == "http://\(release.peerHost):2379")
        #expect(spec["engine", "embedded", "compatibility"] == "3.6")
        #expect(spec["storage", "quota"] == "2Gi")
        #expect(plan.cluster.spec.settings.autoCompaction.retention == .seconds(7200))
        #expect(
            spec["auth", "rootPassword", "secretKeyRef"] == ["name": "etcd", "key": "password"]
        )
        let token = spec["settings", "extraArgs", "auth-token"]
        #expect(token == "jwt,priv-key=/etc/etcd-jwt/priv-key/key,sign-method=RS256")
        #expect(spec["pod", "volumes"].items.map { $0["secret", "secretName"] } == ["etcd-jwt"])
        #expect(plan.omitted.filter { $0.hasPrefix("--") } == ["--max-wals=9"])
        #expect(plan.warnings.contains { $0.contains("in the clear") })
        let manifests = plan.manifests(for: ("system", "operator")).map { Object($0) }
        #expect(manifests.map { $0["kind"] } == ["Role", "RoleBinding", "EtcdCluster"])
        #expect(!manifests.contains { $0.json.contains("hidden") })
    }

    @Test
    func `adoption keeps a NodePort, and warns if an egress policy would cut a client off`()
        async throws
    {
        var release = Release()
        let selector: Object = ["app": "etcd"]
        var service: Object = ["metadata": ["name": "etcd"]]
        service["spec"] = [
            "type": "NodePort", "selector": selector, "ports": [["port": 2379, "nodePort": 30001]],
        ]
        release.objects[.services]?.append(service)
        var policy: Object = ["metadata": ["name": "shop"]]
        policy["spec", "podSelector", "matchLabels", "app"] = "shop"
        policy["spec", "egress"] = [["to": [["podSelector": ["matchLabels": selector]]]]]
        release.objects[.networkPolicies] = [policy]
        let plan = try await release.plan()
        #expect(plan.cluster.spec.service.type == "NodePort")
        #expect(plan.cluster.spec.service.nodePort == 30001)
        #expect(plan.neighbors.count == 1 && plan.neighbors[0].contains("will be cut off"))
    }

    @Test func `adoption finds etcd's flags in a startup script`() async throws {
        var release = Release()
        release.setVariables(["LIMIT": "256"])
        let script = """
            etcdctl member list --write-out simple
            exec /usr/bin/etcd --name ${HOSTNAME} --quota-backend-bytes "4294967296" \\
              --max-txn-ops=${LIMIT} --auto-compaction-mode revision \\
              --auto-compaction-retention 1000
            """
        release.container["command"] = ["sh", "-ec", .string(script)]
        let plan = try await release.plan()
        let spec = plan.cluster.spec
        #expect(
            spec.storage.quota.bytes == 4 << 30 && spec.settings.autoCompaction.revisions == 1000
        )
        #expect(spec.settings.extraArgs == [.init(name: "max-txn-ops", value: "256")])
        #expect(!plan.omitted.contains { $0.hasPrefix("--") })
    }

    @Test func `adoption reads etcd's config file, if any, instead of its environment variables`()
        async throws
    {
        var release = Release()
        release.setVariables(["ETCD_SNAPSHOT_COUNT": "7000"])
        let data: Object = ["etcd.yaml": "election-timeout: 2500\nheartbeat-interval: 250\n"]
        release.objects[.configMaps] = [["metadata": ["name": "config"], "data": data]]
        release.mount(["configMap": ["name": "config"]], at: "/opt/bitnami/etcd/conf/")
        let settings = try await release.plan().cluster.spec.settings
        #expect(settings.electionTimeout == .milliseconds(2500) && settings.snapshotCount == 10_000)
    }

    private func secured(hosts: [String], hasCAKey: Bool) throws -> Release {
        var release = Release()
        let hosts = hosts + [release.peerHost]
        release.scheme = "https"
        let ca = try CertificateAuthority.create(name: "CA")
        let leaf = try ca.issue(name: "etcd", hosts: hosts, usages: [.server, .client])
        var files = ["ca.crt": ca.certificate, "server.pem": leaf.certificate, "key.pem": leaf.key]
        if hasCAKey { files["ca.key"] = ca.key }
        release.addSecret("certs", files)
        release.mount(["secret": ["secretName": "certs"]], at: "/pki")
        let flags = [
            "cert-file=/pki/server.pem", "key-file=/pki/key.pem", "trusted-ca-file=/pki/ca.crt",
        ]
        release.container["args"] = .strings(flags.flatMap { ["--\($0)", "--peer-\($0)"] })
        return release
    }

    private func printedTLS(_ release: Release) async throws -> Object {
        let manifests = try await release.plan().manifests(for: ("system", "operator"))
        let cluster = try #require(manifests.last)
        return Object(cluster)["spec", "tls"]
    }

    @Test func `adoption states the TLS mode, also without TLS`() async throws {
        let plain = try await printedTLS(Release())
        #expect(plain["mode"] == "Disabled")
        let tls = try await printedTLS(secured(hosts: [], hasCAKey: true))
        #expect(tls["mode"] == "Provided")
        #expect(tls["client"].isNull)
    }

    @Test(arguments: ["127.0.0.1", "127.0.0.2", "localhost", "[::1]"])
    func `adoption allows no plaintext for a listener on loopback`(host: String) async throws {
        var release = try secured(hosts: [], hasCAKey: true)
        release.setVariables(["ETCD_LISTEN_CLIENT_URLS": "https://0.0.0.0:2379,http://\(host):2378"]
        )
        let plan = try await release.plan()
        #expect(!plan.cluster.spec.tls.client.allowPlaintext)
    }

    @Test func `adoption requires client certificates if that flag is in a Secret`() async throws {
        var release = try secured(hosts: [], hasCAKey: true)
        let flags = release.container["args"].items
        release.container["args"] = .list(flags.filter { $0 != "--trusted-ca-file=/pki/ca.crt" })
        let without = try await release.plan()
        #expect(!without.cluster.spec.tls.client.requireCertificate)
        release.addSecret("flags", ["ETCD_CLIENT_CERT_AUTH": "true"])
        release.container["envFrom"] = [["secretRef": ["name": "flags"]]]
        let plan = try await release.plan()
        #expect(plan.cluster.spec.tls.client.requireCertificate)
    }

    @Test func `adoption refuses to drop a certificate revocation list`() async throws {
        var release = try secured(hosts: [], hasCAKey: true)
        release.setVariables(["ETCD_CLIENT_CRL_FILE": "/pki/revoked.crl"])
        let refusal = await release.refusal()
        #expect(refusal.contains("--client-crl-file"))
    }

    @Test func `adoption reuses certificates that cover the new members`() async throws {
        let hosts = ["*.etcd-peers.shop.svc", "*.etcd-peers.shop.svc.cluster.local"]
        let plan = try await secured(hosts: hosts, hasCAKey: false).plan()
        let server = plan.cluster.spec.tls.provided.server
        #expect(plan.secrets.isEmpty && server.secretName == "certs")
        #expect(server.keys == ("server.pem", "key.pem", "ca.crt"))
    }

    @Test
    func `adoption reissues certificates that miss the new members, and keeps their old SANs`()
        async throws
    {
        let plan = try await secured(hosts: ["etcd.example"], hasCAKey: true).plan()
        #expect(plan.secrets.map(\.name) == ["etcd-server-tls", "etcd-peer-tls"])
        let encoded = try #require(plan.secrets[0]["data", "tls.crt"].stringValue)
        let pem = String(decoding: try #require(Data(base64Encoded: encoded)), as: UTF8.self)
        let leaf = try Certificate(pem: pem)
        #expect(
            leaf.covers(host: "etcd.example") && leaf.covers(host: "etcd-7.etcd-peers.shop.svc")
        )
        let refusal = try await secured(hosts: ["etcd.example"], hasCAKey: false).refusal()
        #expect(refusal.contains("--ca-secret") && refusal.contains("*.etcd-peers.shop.svc"))
    }

    @Test
    func `adoption expands a short host name to one that the certificate covers`() async throws {
        var plain = Release()
        plain.peerHost = "etcd-0.etcd-headless"
        let endpoint = try await plain.plan().cluster.spec.adopt
        #expect(endpoint == "http://etcd-0.etcd-headless.shop.svc:2379")

        var release = try secured(hosts: [], hasCAKey: true)
        release.peerHost = "etcd-0.etcd-headless"
        let covered = try await release.plan().cluster.spec.adopt
        #expect(covered == "https://etcd-0.etcd-headless.shop.svc.cluster.local:2379")

        release.peerHost = "etcd-0.etcd-headless.shop.svc"
        let refusal = await release.refusal()
        #expect(refusal.contains("does not cover etcd-0.etcd-headless.shop.svc,"))
    }

    @Test
    func `adoption warns that members may diverge if an older etcd has auth enabled`() async throws
    {
        func warns(_ change: (inout Release) -> Void) async throws -> Bool {
            var release = Release()
            release.requiresLogin = true
            change(&release)
            return try await release.plan().warnings.contains { $0.contains("would diverge") }
        }
        let cases: [(Bool, (inout Release) -> Void)] = [
            (true, { _ in }),
            (true, { $0.version = EtcdVersion(3, 5, 21) }),
            (false, { $0.version = EtcdVersion(3, 6, 14) }),
            (false, { $0.requiresLogin = false }),
            (true, { $0.options.etcdImage = "etcd:new" }),
            (false, { ($0.options.etcdImage, $0.options.etcdVersion) = ("etcd:old", "3.6.4") }),
        ]
        for (index, (expected, change)) in cases.enumerated() {
            let found = try await warns(change)
            #expect(found == expected, "case \(index)")
        }
    }

    @Test func `adoption requires a ResourceQuota to have room for two new members`() async throws {
        let quotas = APIResource(plural: "resourcequotas", kind: "ResourceQuota")
        var quota: Object = ["status": ["hard": ["pods": "2"], "used": ["pods": "1"]]]
        var release = Release()
        release.objects[quotas] = [quota]
        let refusal = await release.refusal()
        #expect(refusal.contains("raise it to at least 3"))
        quota["status", "hard", "pods"] = "3"
        release.objects[quotas] = [quota]
        _ = try await release.plan()
    }

    @Test
    func `adoption picks the service account of the operator that watches the namespace`() throws {
        func pod(watching namespace: String) -> Object {
            var pod: Object = ["metadata": ["namespace": "system"]]
            pod["spec", "serviceAccountName"] = .string("for-\(namespace)")
            pod["spec", "containers"] = [["args": [.string("--watch-namespace=\(namespace)")]]]
            return pod
        }
        let pods = [pod(watching: "shop"), pod(watching: "shop-test")]
        #expect(try OperatorAccount.find(among: pods, watching: "shop").name == "for-shop")
        let error = #expect(throws: OperatorError.self) {
            try OperatorAccount.find(among: pods, watching: "bank")
        }
        #expect(error?.description.contains("watchNamespaces") == true)
    }

    @Test func `adoption refuses unsupported StatefulSets and options, and says why`() async {
        let cases: [(String, (inout Release) -> Void)] = [
            (
                "whenScaled",
                { $0.spec["persistentVolumeClaimRetentionPolicy", "whenScaled"] = "Delete" }
            ),
            ("ordinals", { $0.spec["ordinals", "start"] = 1 }),
            ("not all Pods", { $0.spec["replicas"] = 2 }),
            (
                "also matches",
                { $0.spec["selector", "matchLabels", "app.kubernetes.io/name"] = "etcd" }
            ),
            ("no headless Service", { $0.objects[.services] = [] }),
            ("Secret etcd-agent", { $0.addSecret("etcd-agent", [:]) }),
            ("--peer-auto-tls", { $0.setVariables(["ETCD_PEER_AUTO_TLS": "true"]) }),
            ("no member has a peer URL", { $0.peerHost = "10.0.0.7" }),
            ("certificates were not found", { $0.scheme = "https" }),
            ("unsupported URL", { $0.scheme = "unix" }),
            ("--etcd-image", { $0.version = EtcdVersion(3, 4, 30) }),
            (
                "cannot be skipped",
                { ($0.options.etcdImage, $0.options.etcdVersion) = ("etcd:new", "3.8") }
            ),
            ("spec.replicas", { $0.options.replicas = 12 }),
        ]
        for (text, change) in cases {
            var release = Release()
            change(&release)
            let refusal = await release.refusal()
            #expect(refusal.contains(text), "\(refusal)")
        }
    }
}
