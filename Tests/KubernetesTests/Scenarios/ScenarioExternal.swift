import Foundation
import PKI
import TestKit
import Testing

/// An upstream etcd that the operator does not manage: the Pod and Service `plain`. It requires
/// client certificates, and loses its data with its Pod.
struct ScenarioExternal {
    let namespace: ScenarioNamespace
    private let authority: CertificateAuthority

    init(in namespace: ScenarioNamespace) throws {
        self.namespace = namespace
        authority = try CertificateAuthority.create(name: "plain CA")
    }

    private var host: String { "plain.\(namespace.name).svc" }
    var endpoint: String { "https://\(host):2379" }

    func install() async throws {
        try await createSecret("plain-server", hosts: [host, "127.0.0.1"])
        try await namespace.apply(
            """
            apiVersion: v1
            kind: Service
            metadata: {name: plain}
            spec: {selector: {app: plain}, ports: [{port: 2379}]}
            """
        )
        try await start()
    }

    /// A Secret with a new certificate from the etcd's CA.
    func createSecret(_ name: String, hosts: [String] = []) async throws {
        let issued = try authority.issue(name: name, hosts: hosts, usages: [.server, .client])
        let data = [authority.certificate, issued.certificate, issued.key].map {
            Data($0.utf8).base64EncodedString()
        }
        try await namespace.apply(
            """
            apiVersion: v1
            kind: Secret
            metadata: {name: \(name)}
            data: {ca.crt: "\(data[0])", tls.crt: "\(data[1])", tls.key: "\(data[2])"}
            """
        )
    }

    /// Starts an empty etcd, always with the same cluster ID.
    func start() async throws {
        let image = try #require(environment("E2E_ETCD_IMAGE"))
        try await namespace.apply(
            """
            apiVersion: v1
            kind: Pod
            metadata: {name: plain, labels: {app: plain}}
            spec:
              terminationGracePeriodSeconds: 1
              securityContext:
                runAsNonRoot: true
                seccompProfile: {type: RuntimeDefault}
                \(ScenarioNamespace.isStrict ? "" : "runAsUser: 1001")
              containers:
                - name: etcd
                  image: "\(image)"
                  command:
                    - etcd
                    - --name=plain
                    - --data-dir=/data/etcd
                    - --listen-client-urls=https://0.0.0.0:2379
                    - --advertise-client-urls=\(endpoint)
                    - --enable-grpc-gateway=false
                    - --client-cert-auth
                    - --trusted-ca-file=/pki/ca.crt
                    - --cert-file=/pki/tls.crt
                    - --key-file=/pki/tls.key
                  readinessProbe: {tcpSocket: {port: 2379}, periodSeconds: 1}
                  securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
                  volumeMounts: [{name: data, mountPath: /data}, {name: pki, mountPath: /pki}]
              volumes:
                - {name: data, emptyDir: {}}
                - {name: pki, secret: {secretName: plain-server}}
            """
        )
        try await pollKubernetes("the etcd is ready") { try await pod()?.isReady == true }
    }

    func pod() async throws -> ScenarioPod? { try await namespace.pods("app=plain").first }

    @discardableResult
    func etcdctl(_ command: String) async throws -> String {
        let words =
            "--namespace=\(namespace.name) exec plain --container=etcd -- etcdctl "
            + "--endpoints=https://127.0.0.1:2379 --cacert=/pki/ca.crt --cert=/pki/tls.crt "
            + "--key=/pki/tls.key --dial-timeout=20s --command-timeout=20s \(command)"
        return try await ScenarioNamespace.run("kubectl", words.components(separatedBy: " "))
    }

    /// Returns the revision.
    @discardableResult
    func put(_ key: String, _ value: String) async throws -> Int {
        let output = try await etcdctl("put \(key) \(value) --write-out=json")
        let match = try #require(output.firstMatch(of: #/"revision":(\d+)/#))
        return try #require(Int(match.output.1))
    }
}
