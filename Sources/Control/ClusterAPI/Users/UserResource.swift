/// The resource `EtcdUser`: an application's account in a cluster.
package struct UserResource: Resource {
    package static let kind = "EtcdUser"
    package static let plural = "etcdusers"
    package static let singular = "etcduser"
    package static let shortNames = ["eu"]

    package struct Spec: Hashable, Sendable {
        /// The name of a cluster in the same namespace.
        package var cluster = ""
        /// Nil for the resource's name.
        package var username: String?
        package var permissions: [Permission] = []
        /// With neither field set, the password is generated.
        package var password = ClusterSpec.Auth.RootPassword()
        /// A new value replaces a generated password.
        package var rotatePassword: String?
        package var secretName: String?
        /// The other namespaces that get a copy of the Secret, if they consent.
        package var secretNamespaces: [String] = []
        package var secretLabels: [String: String] = [:]
        package var secretAnnotations: [String: String] = [:]
        /// Additional keys for the Secret, mapped to the keys that they copy.
        package var secretKeyAliases: [String: String]?
        package var softLimit: Quantity?
        /// Only its ID, backup, time, revision and `revokesLeases` are ever set.
        package var restore: ClusterSpec.Restore?

        /// The permissions whose keys count as the user's own.
        package var writable: [Permission] { permissions.filter { $0.access != .read } }
    }

    package var metadata: Metadata
    package var spec = Spec()
    package var status: UserStatus?
    /// Why the declaration is not in effect. The spec may then have only cluster and username.
    package var rejection: String?

    package init(metadata: Metadata) {
        self.metadata = metadata
    }

    /// The etcd user's name. The resource's is `metadata.name`.
    package var name: String { spec.username ?? metadata.name }

    package var cluster: ClusterName {
        ClusterName(namespace: metadata.namespace, name: spec.cluster)
    }

    package var secretName: String { spec.secretName ?? "\(metadata.name)-etcd" }

    package mutating func changePaths(_ change: (String) -> String) {
        spec.password.file = spec.password.file.map(change)
    }

    /// The errors that keep a valid resource from working on this runtime.
    package func problems(on runtime: RuntimeKind) -> [SpecProblem] {
        let unusable: [(path: String, isSet: Bool, advice: String)] =
            runtime == .machine
            ? [
                ("spec.password.secretKeyRef", spec.password.secretKeyRef != nil, "use file"),
                ("spec.secretName", spec.secretName != nil, "remove it"),
                ("spec.secretNamespaces", !spec.secretNamespaces.isEmpty, "remove it"),
                ("spec.secretLabels", !spec.secretLabels.isEmpty, "remove it"),
                ("spec.secretAnnotations", !spec.secretAnnotations.isEmpty, "remove it"),
                ("spec.secretKeyAliases", spec.secretKeyAliases != nil, "remove it"),
            ] : [("spec.password.file", spec.password.file != nil, "use secretKeyRef")]
        let place = runtime == .machine ? "one machine" : "Kubernetes"
        let metadata = [
            "spec.secretLabels": spec.secretLabels.keys,
            "spec.secretAnnotations": spec.secretAnnotations.keys,
        ]
        let reserved = metadata.sorted { $0.key < $1.key }.compactMap { path, keys in
            keys.sorted().first { $0.hasPrefix("\(Self.group)/") }.map { key in
                let message = "\(key) is reserved for the operator; remove it"
                return SpecProblem(severity: .error, path: path, message: message, mark: nil)
            }
        }
        return reserved
            + unusable.filter(\.isSet).map { field in
                let message = "does not apply on \(place); \(field.advice)"
                return SpecProblem(severity: .error, path: field.path, message: message, mark: nil)
            }
    }
}

extension UserResource {
    package static let schema = Schema<UserResource>(
        summary: "EtcdUser declares a user of an etcd cluster, and the keys that it may use.",
        groups: [
            FieldGroup("metadata", "Standard object metadata."),
            FieldGroup("spec", "The user's cluster, permissions and credentials."),
            FieldGroup(
                "spec.password",
                isAlternative: true,
                "Source of the password. If unset, a password is generated."
            ),
            FieldGroup.secret("spec.password.secretKeyRef", replacing: "file"),
            FieldGroup(
                "spec.restore",
                isAlternative: true,
                "Rewinds the keys that the user may write, once for each id, after a backup. Other "
                    + "keys stay as they are, and by default so do keys with a lease."
            ),
            FieldGroup("spec.restore.from", isAlternative: true, "The backup to go back to."),
            FieldGroup(
                "spec.restore.to",
                isAlternative: true,
                "The point to go back to. Requires spec.backup.continuous in the cluster."
            ),
        ],
        fields: metadataFields(name: 63, "Name of the resource, and by default of the etcd user.")
            + fields + restoreFields,
        refusals: FieldRefusal.common,
        rules: rules,
        status: UserStatus.fields,
        columns: [
            PrinterColumn("Cluster", "string", "spec.cluster"),
            PrinterColumn("Ready", "string", "status.conditions[?(@.type==\"Ready\")].status"),
            PrinterColumn("Reason", "string", "status.conditions[?(@.type==\"Ready\")].reason"),
            PrinterColumn("Keys", "integer", "status.usage.keys"),
            PrinterColumn("Bytes", "integer", "status.usage.bytes"),
            PrinterColumn("Age", "date", "metadata.creationTimestamp"),
        ]
    )

    private static let fields: [SchemaField<UserResource>] = [
        .text(
            "spec.cluster",
            \.spec.cluster,
            .label(maxLength: 63),
            isRequired: true,
            "Name of an EtcdCluster in the same namespace."
        ),
        .text(
            "spec.username",
            optional: \.spec.username,
            .label(maxLength: 63),
            "Name of the user in etcd. Defaults to metadata.name. Changing it deletes the old user."
        ),
        SchemaField(
            "spec.permissions",
            .permissions,
            \.spec.permissions,
            summary: "Keys that the user may use. Each entry has a prefix, a key, or a key and a "
                + "rangeEnd; and the access Read, Write or ReadWrite.",
            encode: { $0.isEmpty ? nil : .list($0.map(\.tree)) },
            decode: { value throws(ValueError) in try Permission.list(from: value) }
        ),
        .text(
            "spec.password.file",
            optional: \.spec.password.file,
            .path,
            "Path to a file that holds the password. Only the file's owner may have read access. "
                + "Not on Kubernetes."
        ),
        .text(
            "spec.password.secretKeyRef.name",
            optional: \.spec.password.secretKeyRef[or: .init()].name.orNil,
            .objectName,
            "Name of a Secret in the same namespace."
        ),
        .text(
            "spec.password.secretKeyRef.key",
            optional: \.spec.password.secretKeyRef[or: .init()].key,
            .secretKey,
            "Key that holds the password."
        ),
        .text(
            "spec.rotatePassword",
            optional: \.spec.rotatePassword,
            .label(maxLength: 63),
            "Each new value replaces the generated password, and in TLS mode Auto the certificate. "
                + "The old ones stop working at once."
        ),
        .text(
            "spec.secretName",
            optional: \.spec.secretName,
            .objectName,
            "Secret to write the credentials to. Defaults to <metadata.name>-etcd. Kubernetes only."
        ),
        .list(
            "spec.secretNamespaces",
            \.spec.secretNamespaces,
            of: FieldType.namespaces,
            atMost: 32,
            .label(maxLength: 63),
            "Other namespaces that get a copy of the Secret. Each must consent by creating an "
                + "empty Secret of that name, as status.copies says. Kubernetes only."
        ),
        .dictionary(
            "spec.secretLabels",
            \.spec.secretLabels,
            values: .labelValue,
            "Labels of the Secret, besides the cluster's commonLabels. Kubernetes only."
        ),
        .dictionary(
            "spec.secretAnnotations",
            \.spec.secretAnnotations,
            values: .any,
            "Annotations of the Secret, besides the cluster's commonAnnotations. Kubernetes only."
        ),
        .secretKeyAliases(
            "spec.secretKeyAliases",
            \.spec.secretKeyAliases,
            of: ClusterSpec.TLS.clientFiles + ["endpoints", "username", "password"],
            "Further keys of the Secret, each with the key that it copies, such as "
                + "{etcd-client.crt: tls.crt}. Kubernetes only."
        ),
        .quantity(
            "spec.softLimit",
            optional: \.spec.softLimit,
            in: Quantity(bytes: 1 << 10)...Quantity(bytes: 128 << 30),
            "Size of the user's keys and values above which an alert fires. Writes still succeed."
        ),
    ]

    private static let restoreFields: [SchemaField<UserResource>] = [
        .text(
            "spec.restore.id",
            optional: \.spec.restore[or: .init()].id.orNil,
            .label(maxLength: 63),
            "Name of this rewind. An id that the EtcdUser was created with never runs."
        ),
        .boolean(
            "spec.restore.revokeLeases",
            optional: \.spec.restore[or: .init()].revokesLeases,
            "If true, the rewind then revokes the leases of the user's keys, which deletes those "
                + "keys. A lease that also has a key that the user may not write is kept."
        ),
        .text(
            "spec.restore.from.backup",
            optional: \.spec.restore[or: .init()].backup,
            .label(maxLength: 63),
            "Name of a backup as shown by `backup list`."
        ),
        .time(
            "spec.restore.to.time",
            optional: \.spec.restore[or: .init()].time,
            "Point in time to go back to."
        ),
        .integer(
            "spec.restore.to.revision",
            optional: \.spec.restore[or: .init()].revision,
            in: 1...Int64.max,
            "Revision to go back to."
        ),
    ]

    private static let rules: [SpecRule<UserResource>] = [
        rule(
            at: "spec",
            "!has(self.password) || !has(self.rotatePassword)",
            "rotatePassword applies only to a generated password"
        ) { $0.rotatePassword == nil || $0.password == .init() },
        rule(
            at: "spec.password",
            "!has(self.file) || !has(self.secretKeyRef)",
            "file and secretKeyRef exclude each other"
        ) { $0.password.file == nil || $0.password.secretKeyRef == nil },
        rule(
            at: "spec.password.secretKeyRef",
            "has(self.name) && has(self.key)",
            "name and key are required"
        ) { $0.password.secretKeyRef.map { !$0.name.isEmpty && $0.key != nil } ?? true },
        rule(
            at: "spec.restore",
            "has(self.id) && [has(self.from) && has(self.from.backup), has(self.to) && "
                + "has(self.to.time), has(self.to) && has(self.to.revision)].exists_one(x, x)",
            "id and exactly one of from.backup, to.time and to.revision are required"
        ) { spec in
            guard let restore = spec.restore else { return true }
            let points = [restore.backup != nil, restore.time != nil, restore.revision != nil]
            return !restore.id.isEmpty && points.count(where: \.self) == 1
        },
        rule(
            at: "spec.restore.from",
            "!has(self.backup) || self.backup != 'latest'",
            "backup must be a name, because latest may already include the mistake"
        ) { $0.restore?.backup != "latest" },
    ]

    private static func rule(
        at path: String,
        _ cel: String,
        _ message: String,
        holds: @escaping @Sendable (Spec) -> Bool
    ) -> SpecRule<UserResource> {
        .error(path, cel: CELRule(at: path, cel, says: message)) { subject in
            holds(subject.resource.spec) ? nil : message
        }
    }
}
