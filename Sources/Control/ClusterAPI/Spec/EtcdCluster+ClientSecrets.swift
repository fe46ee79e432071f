/// The fields of `spec.tls` that shape the Secrets for applications.
extension EtcdCluster {
    static let clientSecretFields: [SchemaField<EtcdCluster>] = [
        .secretKeyAliases(
            "spec.tls.secretKeyAliases",
            \.spec.tls.secretKeyAliases,
            of: ClusterSpec.TLS.clientFiles,
            "Further keys of the Secret <name>-client, each with the key that it copies, such as "
                + "{etcd-client.crt: tls.crt}. Kubernetes only."
        ),
        .boolean(
            "spec.tls.adminSecret",
            optional: \.spec.tls.adminSecret,
            "If true, in mode Auto the Secret <name>-admin has the client CA's key and a "
                + "certificate for root, as Kamaji needs. Its readers can act as any user or "
                + "member. Kubernetes only."
        ),
    ]
}
