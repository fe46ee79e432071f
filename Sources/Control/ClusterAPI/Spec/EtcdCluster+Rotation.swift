/// The fields of `spec.tls` that control the rotation of CAs.
extension EtcdCluster {
    static let rotationFields: [SchemaField<EtcdCluster>] = [
        .text(
            "spec.tls.rotateCA",
            optional: \.spec.tls.rotateCA,
            .any,
            "Arbitrary string, usually a timestamp. In mode Auto, a new value starts one rotation "
                + "of the CAs."
        ),
        .duration(
            "spec.tls.caGracePeriod",
            \.spec.tls.caGracePeriod,
            in: .seconds(1)...(.seconds(90 * 86_400)),
            "How long clients get to update their files in each of the first two stages of a CA "
                + "rotation. Defaults to 7d."
        ),
        .boolean(
            "spec.tls.waitForClients",
            optional: \.spec.tls.waitForClients,
            "Set to false after a leak, so that a CA rotation drops the old CA even if that cuts "
                + "off clients in status.tls.clients. Defaults to true."
        ),
    ]
}
