/// The fields of `spec.tls`, and those of `spec.auth` that make the operator manage users.
///
/// They are omitted from a stored spec while at their defaults, so that a spec that does not use
/// them is stored exactly as older releases stored it.
extension EtcdCluster {
    private typealias Role = ClusterSpec.TLS.Provided.Role

    static let passwordPath = "spec.auth.rootPassword"
    static let passwordSecretPath = "spec.auth.rootPassword.secretKeyRef"
    static let userSecretPath = "spec.auth.credentialsSecretRef"

    static let securityGroups: [FieldGroup] = [
        FieldGroup("spec.tls", isAlternative: true, "TLS for client and peer traffic."),
        FieldGroup("spec.tls.client", isAlternative: true, "What the client port accepts."),
        FieldGroup(
            "spec.tls.provided",
            isAlternative: true,
            "Certificates for mode Provided. Each source holds tls.crt, tls.key and ca.crt."
        ),
        FieldGroup(
            "spec.tls.provided.server",
            isAlternative: true,
            "Certificate of the client port, for server and client use."
        ),
        keysGroup(of: .server),
        FieldGroup(
            "spec.tls.provided.peer",
            isAlternative: true,
            "Certificate of the peer port, for server and client use. Give it a CA of its own, or "
                + "client certificates open the peer port too."
        ),
        keysGroup(of: .peer),
        FieldGroup(
            "spec.tls.provided.operator",
            isAlternative: true,
            "Client certificate of the operator."
        ),
        keysGroup(of: .operator),
        FieldGroup(
            passwordPath,
            isAlternative: true,
            "Source of the password of the user root. If unset, a password is generated."
        ),
        FieldGroup.secret(passwordSecretPath, replacing: "file"),
        FieldGroup.secret(userSecretPath, replacing: "credentialsFile"),
    ]

    private static func keysGroup(of role: Role) -> FieldGroup {
        FieldGroup("\(role.path).keys", isAlternative: true, "Other names for the Secret's keys.")
    }

    static let securityFields = (tlsFields + sourceFields + authFields).map(\.absentByDefault)

    private static let tlsFields: [SchemaField<EtcdCluster>] = [
        .choice(
            "spec.tls.mode",
            \.spec.tls.mode,
            "Source of the certificates. Disabled uses no TLS. Auto issues and rotates CAs and "
                + "certificates. Provided takes them from spec.tls.provided. If unset, a new "
                + "cluster gets Auto, and an existing one keeps its TLS settings."
        ),
        .duration(
            "spec.tls.rotateBefore",
            \.spec.tls.rotateBefore,
            in: .seconds(3600)...(.seconds(180 * 86_400)),
            "How long before its expiry a certificate is replaced in mode Auto. Defaults to 30d."
        ),
        .hosts(
            "spec.tls.extraNames",
            \.spec.tls.extraNames,
            atMost: 32,
            "Additional host names and IP addresses for the server certificates in mode Auto."
        ),
        .boolean(
            "spec.tls.client.requireCertificate",
            \.spec.tls.client.requireCertificate,
            "If true, TLS clients must present a certificate from the client CA. Defaults to true."
        ),
        .boolean(
            "spec.tls.client.allowPlaintext",
            \.spec.tls.client.allowPlaintext,
            "If true, the client port also accepts clients without TLS, while they migrate. "
                + "Upstream etcd needs 3.4.25, 3.5.8 or later for this. Defaults to false."
        ),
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
        .secretKeyAliases(
            "spec.tls.secretKeyAliases",
            \.spec.tls.secretKeyAliases,
            of: ClusterSpec.TLS.clientFiles,
            "Further keys of the Secret <name>-client, each with the key that it copies, such as "
                + "{etcd-client.crt: tls.crt}. Kubernetes only."
        ).only(on: .kubernetes),
        .boolean(
            "spec.tls.adminSecret",
            optional: \.spec.tls.adminSecret,
            "If true, in mode Auto the Secret <name>-admin has the client CA's key and a "
                + "certificate for root, as Kamaji needs. Its readers can act as any user or "
                + "member. Kubernetes only."
        ),
    ]

    private static let sourceFields = Role.allCases.flatMap(fields(of:))

    private static func fields(of role: Role) -> [SchemaField<EtcdCluster>] {
        [
            .text(
                "\(role.path).secretName",
                optional: \.spec.tls.provided[role].secretName,
                .objectName,
                "Kubernetes only. \(secretSummary)"
            ),
            .text(
                "\(role.path).caSecretName",
                optional: \.spec.tls.provided[role].caSecretName,
                .objectName,
                "Secret that holds the CA. Defaults to secretName."
            ),
            .text(
                "\(role.path).keys.certificate",
                optional: \.spec.tls.provided[role].certificateKey,
                .secretKey,
                "Key that holds the certificate. Defaults to tls.crt."
            ),
            .text(
                "\(role.path).keys.privateKey",
                optional: \.spec.tls.provided[role].privateKeyKey,
                .secretKey,
                "Key that holds the private key. Defaults to tls.key."
            ),
            .text(
                "\(role.path).keys.ca",
                optional: \.spec.tls.provided[role].caKey,
                .secretKey,
                "Key that holds the CA. Defaults to ca.crt."
            ),
            .text(
                "\(role.path).directory",
                optional: \.spec.tls.provided[role].directory,
                .path,
                "Directory that holds the files. Not on Kubernetes."
            ),
        ]
    }

    private static let authFields: [SchemaField<EtcdCluster>] = [
        .boolean(
            "spec.auth.enabled",
            optional: \.spec.auth.enabled,
            "If true, the operator creates the users root and etcd-operator and enables "
                + "authentication. If false, it disables authentication. If unset, it leaves "
                + "authentication as it is."
        ),
        .text(
            "spec.auth.rootPassword.file",
            optional: \.spec.auth.rootPassword.file,
            .path,
            "Path to a file that holds the password. Only the file's owner may have read access. "
                + "Not on Kubernetes."
        ),
        .text(
            "spec.auth.rootPassword.secretKeyRef.name",
            optional: \.spec.auth.rootPassword.secretKeyRef[or: .init()].name.orNil,
            .objectName,
            secretSummary
        ),
        .text(
            "spec.auth.rootPassword.secretKeyRef.key",
            optional: \.spec.auth.rootPassword.secretKeyRef[or: .init()].key,
            .secretKey,
            "Key that holds the password."
        ),
        .text(
            "spec.auth.credentialsSecretRef.name",
            optional: \.spec.auth.credentialsSecretRef[or: .init()].name.orNil,
            .objectName,
            secretSummary
        ),
        .text(
            "spec.auth.credentialsSecretRef.key",
            optional: \.spec.auth.credentialsSecretRef[or: .init()].key,
            .secretKey,
            "Key that holds NAME:PASSWORD of an etcd user with the root role."
        ),
    ]

    /// The fields that are set and name Secrets, each with advice for one machine.
    var securitySecretPaths: [(path: String, advice: String)] {
        var found: [(path: String, advice: String)] = []
        for (path, source) in spec.tls.provided.sources where source.secretName != nil {
            found.append((path: "\(path).secretName", advice: "use \(path).directory"))
        }
        if spec.auth.rootPassword.secretKeyRef != nil {
            found.append((path: Self.passwordSecretPath, advice: "use \(Self.passwordPath).file"))
        }
        if spec.auth.credentialsSecretRef != nil {
            found.append((path: Self.userSecretPath, advice: "use spec.auth.credentialsFile"))
        }
        return found
    }

    /// The fields that are set and name local files, each with advice for Kubernetes.
    var securityFilePaths: [(path: String, advice: String)] {
        var found: [(path: String, advice: String)] = []
        if spec.auth.credentialsFile != nil {
            found.append((path: "spec.auth.credentialsFile", advice: "use \(Self.userSecretPath)"))
        }
        if spec.auth.rootPassword.file != nil {
            let advice = "use \(Self.passwordSecretPath)"
            found.append((path: "\(Self.passwordPath).file", advice: advice))
        }
        for (path, source) in spec.tls.provided.sources where source.directory != nil {
            found.append((path: "\(path).directory", advice: "use \(path).secretName"))
        }
        return found
    }
}
