import DiskIO
import EtcdClient
import TestKit
import Testing

extension RunningMembers {
    /// The configurations that common installers generate, with local addresses and paths.
    @Suite(
        .timeLimit(.minutes(3)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct DeploymentTests {
        /// Checks gRPC with and without a client certificate, and the probes.
        private func expectServing(
            _ member: ChildProcess,
            _ bed: TLSTestbed,
            probes: [String]
        ) async throws {
            try await member.expectReady()
            try await bed.expectReplication(from: bed.clientURL(), to: bed.clientURL())
            let anonymous = try await bed.putFailure(bed.clientURL(), presenting: nil)
            #expect(anonymous?.isHandshakeFailure == true)
            for url in probes { #expect(try await bed.status(url) == 200, "\(url)") }
        }

        @Test(
            arguments: [
                [
                    "--experimental-initial-corrupt-check=true",
                    "--experimental-watch-progress-notify-interval=5s",
                ],
                [
                    "--feature-gates=InitialCorruptCheck=true",
                    "--watch-progress-notify-interval=5s",
                ],
            ]
        )
        func `a member serves clients when started with kubeadm's etcd flags`(
            versionFlags: [String]
        ) async throws {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            let client = bed.clientURL()
            let peer = bed.peerURL()
            let metrics = bed.spareURL(0, scheme: "http")
            let flags: [String] = [
                "--advertise-client-urls=\(client)", "--cert-file=server.crt",
                "--client-cert-auth=true", "--data-dir=etcd",
                "--initial-advertise-peer-urls=\(peer)", "--initial-cluster=node=\(peer)",
                "--key-file=server.key", "--listen-client-urls=\(client),\(client)",
                "--listen-metrics-urls=\(metrics)", "--listen-peer-urls=\(peer)", "--name=node",
                "--peer-cert-file=peer.crt", "--peer-client-cert-auth=true",
                "--peer-key-file=peer.key", "--peer-trusted-ca-file=peer-ca.crt",
                "--snapshot-count=10000", "--trusted-ca-file=client-ca.crt",
            ]
            let routes = ["/livez", "/readyz", "/health?exclude=NOSPACE&serializable=true"]
            let member = try bed.launch(flags + versionFlags)
            try await expectServing(member, bed, probes: routes.map { metrics + $0 })
        }

        @Test
        func `a member serves clients when started with k3s's etcd config file`() async throws {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            let metrics = bed.spareURL(0, scheme: "http")
            let http = bed.spareURL(1, scheme: "https")
            let text = """
                advertise-client-urls: \(bed.clientURL())
                client-transport-security:
                  cert-file: server.crt
                  client-cert-auth: true
                  key-file: server.key
                  trusted-ca-file: client-ca.crt
                data-dir: \(bed.path("etcd"))
                election-timeout: 5000
                experimental-initial-corrupt-check: true
                experimental-watch-progress-notify-interval: 5000000000
                heartbeat-interval: 500
                initial-advertise-peer-urls: \(bed.peerURL())
                initial-cluster: node-68d594cf=\(bed.peerURL())
                initial-cluster-state: new
                listen-client-http-urls: \(http)
                listen-client-urls: \(bed.clientURL())
                listen-metrics-urls: \(metrics)
                listen-peer-urls: \(bed.peerURL())
                log-outputs:
                - stderr
                logger: zap
                name: node-68d594cf
                peer-transport-security:
                  cert-file: peer.crt
                  client-cert-auth: true
                  key-file: peer.key
                  trusted-ca-file: peer-ca.crt
                snapshot-count: 10000
                socket-options:
                  reuse-address: true
                  reuse-port: true

                """
            // k3s keeps the file in the data directory.
            try FileDisk().createDirectory(bed.path("etcd"))
            try bed.write("etcd/config", text)
            let member = try bed.launch(["--config-file=" + bed.path("etcd/config")])
            try await expectServing(member, bed, probes: [metrics + "/metrics", http + "/health"])
        }

        @Test
        func `a member serves clients when started with kubespray's environment variables`()
            async throws
        {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            let client = bed.clientURL()
            let peer = bed.peerURL()
            let variables: [String] = [
                "ETCD_DATA_DIR=etcd", "ETCD_ADVERTISE_CLIENT_URLS=\(client)",
                "ETCD_INITIAL_ADVERTISE_PEER_URLS=\(peer)", "ETCD_INITIAL_CLUSTER_STATE=new",
                "ETCD_METRICS=basic", "ETCD_LISTEN_CLIENT_URLS=\(client)",
                "ETCD_ELECTION_TIMEOUT=5000", "ETCD_HEARTBEAT_INTERVAL=250",
                "ETCD_INITIAL_CLUSTER_TOKEN=k8s_etcd", "ETCD_LISTEN_PEER_URLS=\(peer)",
                "ETCD_NAME=etcd1", "ETCD_PROXY=off", "ETCD_INITIAL_CLUSTER=etcd1=\(peer)",
                "ETCD_AUTO_COMPACTION_RETENTION=8", "ETCD_SNAPSHOT_COUNT=10000",
                "ETCD_TRUSTED_CA_FILE=client-ca.crt", "ETCD_CERT_FILE=server.crt",
                "ETCD_KEY_FILE=server.key", "ETCD_CLIENT_CERT_AUTH=true",
                "ETCD_PEER_TRUSTED_CA_FILE=peer-ca.crt", "ETCD_PEER_CERT_FILE=peer.crt",
                "ETCD_PEER_KEY_FILE=peer.key", "ETCD_PEER_CLIENT_CERT_AUTH=True",
                "ETCDCTL_ENDPOINTS=\(client)",
            ]
            let member = try bed.launch([], environment: variables)
            try await expectServing(member, bed, probes: [client + "/health"])
        }

        @Test
        func `a member serves clients when started with the Bitnami chart's environment variables`()
            async throws
        {
            let bed = try TLSTestbed()
            defer { bed.stop() }
            let key = try await bed.run("openssl", ["genrsa", "-out", "jwt-token.pem", "2048"])
            try #require(key.status == 0)
            let client = bed.clientURL()
            let peer = bed.peerURL()
            let metrics = bed.spareURL(0, scheme: "http")
            let variables: [String] = [
                "ETCDCTL_API=3", "ETCD_ON_K8S=yes", "ETCD_START_FROM_SNAPSHOT=no",
                "ETCD_DISASTER_RECOVERY=no", "ETCD_NAME=etcd-0", "ETCD_DATA_DIR=data",
                "ETCD_LOG_LEVEL=info", "ALLOW_NONE_AUTHENTICATION=no",
                "ETCD_ROOT_PASSWORD=not-for-the-log",
                "ETCD_AUTH_TOKEN=jwt,priv-key=jwt-token.pem,sign-method=RS256,ttl=10m",
                "ETCD_ADVERTISE_CLIENT_URLS=\(client),https://etcd.default.svc.cluster.local:2379",
                "ETCD_LISTEN_CLIENT_URLS=\(client)", "ETCD_INITIAL_ADVERTISE_PEER_URLS=\(peer)",
                "ETCD_LISTEN_PEER_URLS=\(peer)", "ETCD_LISTEN_METRICS_URLS=\(metrics)",
                "ETCD_INITIAL_CLUSTER_TOKEN=etcd-cluster-k8s", "ETCD_INITIAL_CLUSTER_STATE=new",
                "ETCD_INITIAL_CLUSTER=etcd-0=\(peer)",
                "ETCD_CLUSTER_DOMAIN=etcd-headless.default.svc.cluster.local",
                "ETCD_CERT_FILE=server.crt", "ETCD_KEY_FILE=server.key",
                "ETCD_CLIENT_CERT_AUTH=true", "ETCD_TRUSTED_CA_FILE=client-ca.crt",
                "ETCD_AUTO_TLS=false", "ETCD_PEER_AUTO_TLS=true",
            ]
            let member = try bed.launch([], environment: variables)
            try await expectServing(
                member,
                bed,
                probes: [metrics + "/livez", metrics + "/metrics"]
            )
            #expect(!member.output.contains("not-for-the-log"))
        }
    }
}
