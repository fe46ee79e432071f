import AgentProtocol
import ClusterAPI
import Controller
import KubernetesAPI
import PKI

/// The certificates of the channel between the operator and one cluster's agents.
struct AgentSecret: Sendable {
    /// The Secret's `data`.
    let data: Object
    let credentials: AgentClient.Credentials

    init(_ data: Object, of cluster: ClusterName) throws(OperatorError) {
        let secret: Object = ["data": data]
        guard let authority = secret.secretText("ca.crt"),
            let certificate = secret.secretText("operator.crt"),
            let key = secret.secretText("operator.key")
        else {
            throw OperatorError(
                .state,
                "ca.crt, operator.crt or operator.key is missing",
                at: "Secret \(cluster.name)-agent",
                remedy: "delete it, and then the member Pods one at a time"
            )
        }
        self.data = data
        credentials = AgentClient.Credentials(
            authority: authority,
            certificate: certificate,
            key: key
        )
    }

    /// The `data` of a new Secret.
    static func generate(for cluster: ClusterName) throws(OperatorError) -> Object {
        let files: [String: String]
        do throws(PKIError) {
            let authority = try CertificateAuthority.create(name: "\(cluster.name)-agent-ca")
            let names = ["*.\(cluster.peerDomain)"]
            let agent = try authority.issue(name: "agent", dnsNames: names, usage: .server)
            let client = try authority.issue(name: "etcd-operator", usage: .client)
            files = [
                "ca.crt": authority.certificate, "ca.key": authority.key,
                "tls.crt": agent.certificate, "tls.key": agent.key,
                "operator.crt": client.certificate, "operator.key": client.key,
            ]
        } catch {
            throw OperatorError(.state, error.description, at: "Secret \(cluster.name)-agent")
        }
        return .secretData(files)
    }
}
