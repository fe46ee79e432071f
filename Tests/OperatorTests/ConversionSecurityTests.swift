import ClusterAPI
import MachineOperator
import Testing
import YAML

/// A converted cluster admits no client that the original refuses.
@Suite struct ConversionSecurityTests {
    private static let etcdIO = "operator.etcd.io/v1alpha1"
    private static let coreOS = "etcd.database.coreos.com/v1beta2"
    private static let druid = "druid.gardener.cloud/v1alpha1"
    private static let aenix = "etcd.aenix.io/v1alpha1"
    private static let cozystack = "etcd-operator.cozystack.io/v1alpha2"

    /// Also checks that the printed manifest states the mode and decodes to the same cluster.
    private func convert(_ version: String, _ spec: String) throws -> (
        spec: ClusterSpec, notes: String
    ) {
        let kind = version == Self.druid ? "Etcd" : "EtcdCluster"
        let fields = spec.replacing("\n", with: " ")
        let text = "apiVersion: \(version)\nkind: \(kind)\nmetadata: {name: a}\nspec: {\(fields)}"
        let tree = FieldTree(try Node.parse(Array(text.utf8))[0])
        let conversion = try #require(Conversion(tree))
        let cluster = try #require(conversion.cluster, "\(conversion.problems)")
        let manifest = cluster.briefWithChoices
        let mode: FieldTree.Value? = manifest["spec"]?["tls"]?["mode"]?.value
        #expect(mode == FieldTree.Value.string(cluster.spec.tls.mode.rawValue))
        let applied = try #require(EtcdCluster.decode(manifest).resource).spec
        #expect(applied.tls == cluster.spec.tls && applied.auth == cluster.spec.auth)
        return (cluster.spec, conversion.problems.map(\.message).joined(separator: "\n"))
    }

    /// The certificate, key and CA of the server, the peer and the operator, each as `SECRET/KEY`.
    private func files(_ spec: ClusterSpec) -> [String] {
        spec.tls.provided.sources.map { entry -> String in
            let keys = entry.source.keys
            let secret = entry.source.secretName ?? ""
            let ca = entry.source.caSecretName ?? secret
            return "\(secret)/\(keys.certificate) \(secret)/\(keys.privateKey) \(ca)/\(keys.ca)"
        }
    }

    @Test func `an original without TLS states the mode Disabled`() throws {
        let cases: [(String, String)] = [
            (Self.etcdIO, "size: 3"), (Self.coreOS, "TLS: {}"), (Self.druid, "replicas: 3"),
            (Self.aenix, "security: {enableAuth: false, tls: {serverSecret: ''}}"),
            (Self.cozystack, "auth: {enabled: false}"),
            (Self.etcdIO, "etcdOptions: [--client-cert-auth=false]"),
        ]
        for (version, fields) in cases {
            let spec = try convert(version, fields).spec
            #expect(spec.tls.mode == .disabled && spec.auth.enabled == nil, "\(fields)")
        }
    }

    @Test func `TLS that has no usable Secrets becomes Auto with client certificates`() throws {
        let cases: [(String, String)] = [
            (Self.etcdIO, "tls: {}"),
            (Self.etcdIO, "etcdOptions: [--cert-file=/a.crt]"),
            (Self.etcdIO, "etcdOptions: [--config-file=/etcd.yaml]"),
            (Self.coreOS, "pod: {etcdEnv: [{name: ETCD_CERT_FILE, valueFrom: {}}]}"),
            (Self.coreOS, "TLS: {static: {member: {peerSecret: p}}}"),
            (Self.aenix, "security: {tls: {serverSecret: s, clientCASecret: c}}"),
            (Self.aenix, "security: {tls: {serverSecret: s}}, options: {client-crl-file: /a}"),
            (
                Self.aenix,
                "security: {tls: {serverSecret: s, serverTrustedCASecret: one, clientSecret: c, "
                    + "clientTrustedCASecret: two}}"
            ),
            (Self.cozystack, "tls: {client: {certManager: {serverIssuerRef: {name: i}}}}"),
        ]
        for (version, fields) in cases {
            let (spec, notes) = try convert(version, fields)
            #expect(spec.tls.mode == .auto && spec.tls.client.requireCertificate, "\(fields)")
            #expect(!spec.tls.servesPlaintext, "\(fields)")
            #expect(notes.contains("clients must use https"), "\(fields)")
        }
    }

    @Test func `a CoreOS cluster keeps its Secrets and their keys`() throws {
        let fields = "TLS: {static: {member: {serverSecret: s, peerSecret: p}, operatorSecret: o}}"
        let (spec, notes) = try convert(Self.coreOS, fields)
        let expected: [String] = [
            "s/server.crt s/server.key s/server-ca.crt", "p/peer.crt p/peer.key p/peer-ca.crt",
            "o/etcd-client.crt o/etcd-client.key s/server-ca.crt",
        ]
        #expect(files(spec) == expected)
        #expect(spec.tls.mode == .provided && spec.tls.client.requireCertificate)
        #expect(notes.contains("*.a-peers.default.svc"))
    }

    @Test func `an etcd-druid Etcd keeps its Secrets, client certificates and logins`() throws {
        let fields = """
            etcd: {authSecretRef: {name: login},
              clientUrlTls: {tlsCASecretRef: {name: ca, dataKey: bundle.crt},
                serverTLSSecretRef: {name: s, namespace: default}, clientTLSSecretRef: {}},
              peerUrlTls: {tlsCASecretRef: {name: pca}, serverTLSSecretRef: {name: p}}}
            """
        let spec = try convert(Self.druid, fields).spec
        let server = "s/tls.crt s/tls.key ca/bundle.crt"
        #expect(files(spec) == [server, "p/tls.crt p/tls.key pca/ca.crt", server])
        #expect(spec.tls.mode == .provided && spec.tls.client.requireCertificate)
        #expect(spec.auth.enabled == true)
    }

    @Test func `an Aenix cluster with one CA for servers and clients keeps its Secrets`() throws {
        let fields = """
            security: {enableAuth: true, tls: {serverSecret: s, serverTrustedCASecret: ca,
              clientSecret: a-client, clientTrustedCASecret: ca,
              peerSecret: p, peerTrustedCASecret: pca}}
            """
        let (spec, notes) = try convert(Self.aenix, fields)
        let expected: [String] = [
            "s/tls.crt s/tls.key ca/ca.crt", "p/tls.crt p/tls.key pca/ca.crt",
            "a-client/tls.crt a-client/tls.key ca/ca.crt",
        ]
        #expect(files(spec) == expected)
        #expect(spec.tls.client.requireCertificate && spec.auth.enabled == true)
        #expect(notes.contains("the operator needs the name a-client"))
        #expect(notes.contains("root gets a new password"))
    }

    @Test(arguments: [true, false])
    func `a Cozystack cluster keeps root's password, and its need for client certificates`(
        isMutual: Bool
    ) throws {
        let client = isMutual ? ", operatorClientSecretRef: {name: o}" : ""
        let fields = """
            tls: {client: {serverSecretRef: {name: s}\(client)}},
            auth: {enabled: true, rootCredentialsSecretRef: {name: root}}
            """
        let spec = try convert(Self.cozystack, fields).spec
        #expect(spec.tls.mode == .provided && spec.auth.enabled == true)
        #expect(spec.tls.client.requireCertificate == isMutual)
        #expect(spec.tls.provided.peer == spec.tls.provided.server)
        #expect(spec.auth.rootPassword.secretKeyRef?.name == "root")
        #expect(spec.auth.rootPassword.secretKeyRef?.key == "password")
    }
}
