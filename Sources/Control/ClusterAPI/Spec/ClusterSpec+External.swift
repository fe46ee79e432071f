extension ClusterSpec {
    /// An etcd that something else runs. The operator backs it up, and may defragment it.
    package struct External: Hashable, Sendable {
        package var endpoints: [String] = []
        /// Nil for the system's roots.
        package var caFile: String?
        package var certFile: String?
        package var keyFile: String?
        /// On Kubernetes, in place of the files.
        package var secretName: String?

        package init() {}

        mutating func changePaths(_ change: (String) -> String) {
            caFile = caFile.map(change)
            certFile = certFile.map(change)
            keyFile = keyFile.map(change)
        }
    }
}

extension EtcdCluster {
    static let externalGroups = [
        FieldGroup(
            "spec.external",
            isAlternative: true,
            "Backs up an etcd that something else runs, instead of running members. The operator "
                + "only reads from it, unless spec.maintenance.defragment.schedule is set. If it "
                + "has authentication, name a user with the root role in spec.auth."
        ),
        FieldGroup("spec.external.tls", isAlternative: true, "Certificates for https endpoints."),
    ]

    static let externalFields: [SchemaField<EtcdCluster>] = [
        .list(
            "spec.external.endpoints",
            \.spec.external[or: .init()].endpoints,
            of: FieldType.endpoints,
            atMost: 9,
            .endpoint,
            "Client URLs of one or more members. The others are found through the member list. "
                + "Required for an external etcd."
        ),
        .text(
            "spec.external.tls.caFile",
            optional: \.spec.external[or: .init()].caFile,
            .path,
            "Path to the CA that signed the members' certificates. Defaults to the system's "
                + "roots. Not on Kubernetes."
        ),
        .text(
            "spec.external.tls.certFile",
            optional: \.spec.external[or: .init()].certFile,
            .path,
            "Path to a client certificate. Not on Kubernetes."
        ),
        .text(
            "spec.external.tls.keyFile",
            optional: \.spec.external[or: .init()].keyFile,
            .path,
            "Path to that certificate's private key. Not on Kubernetes."
        ),
        .text(
            "spec.external.tls.secretName",
            optional: \.spec.external[or: .init()].secretName,
            .objectName,
            "Kubernetes only. A Secret in place of the files, with ca.crt, tls.crt and tls.key. "
                + "It may lack the CA, or the other two."
        ),
    ]

    static let externalRules: [SpecRule<EtcdCluster>] = [
        .error(
            "spec.external",
            and: "spec.external.endpoints",
            cel: CELRule(
                at: "spec.external",
                "has(self.endpoints) && size(self.endpoints) > 0",
                says: "endpoints is required"
            )
        ) { subject in
            guard subject.has("spec.external"),
                subject.cluster.spec.external?.endpoints.isEmpty != false
            else { return nil }
            return "requires endpoints; list the client URL of at least one member"
        },
        .error(
            "spec.external",
            and: "spec.backup.store",
            cel: CELRule(
                at: "spec",
                "!has(self.external) "
                    + "|| (has(self.backup) && \(StoreSchema.isSet(in: "self.backup")))",
                says: "external requires backup.store"
            )
        ) { subject in
            guard subject.has("spec.external"), !subject.hasStore(.primary) else { return nil }
            return "requires spec.backup.store, because the operator only backs up an external etcd"
        },
    ]

    static let externalTransition = TransitionRule(
        "spec.external",
        "if it is added to an existing cluster, or removed"
    ) { transition in
        if transition.old.isExternal == transition.new.isExternal { return nil }
        return "cannot be added or removed; create another cluster, and restore a backup into it "
            + "or adopt the etcd"
    }

    /// The groups and fields that apply without members. The work Pod inherits `spec.pod`.
    private static let pathsForExternal = [
        "metadata", "spec.external", "spec.backup", "spec.auth.credentialsFile",
        "spec.auth.credentialsSecretRef", "spec.healing.unhealthyAfter",
        "spec.healing.replaceAfter", "spec.paused", "spec.deletionPolicy", "spec.pod",
        "spec.workPod", "spec.storage.storageClassName", "spec.storage.maxSize",
        "spec.commonLabels", "spec.commonAnnotations", "spec.maintenance.defragment",
    ].map(FieldPath.init(parsing:))

    private static let podPathsForMembers = [
        "spec.pod.sidecars", "spec.pod.antiAffinity", "spec.pod.topologySpreadConstraints",
    ].map(FieldPath.init(parsing:))

    /// Whether a field has any effect on an external etcd.
    private static func appliesToExternal(_ path: FieldPath) -> Bool {
        !podPathsForMembers.contains(path)
            && pathsForExternal.contains { path.names.starts(with: $0.names) }
    }

    func externalRefusals(on runtime: RuntimeKind) -> [FieldRefusal] {
        guard let external = spec.external else { return [] }
        return tlsRefusals(of: external, on: runtime) + managedFieldRefusals
    }

    private var managedFieldRefusals: [FieldRefusal] {
        var refusals: [FieldRefusal] = []
        var groups: Set<String> = []
        for field in Self.schema.fields where !Self.appliesToExternal(field.path) {
            // One error for each group is enough.
            guard field.read(self) != field.defaultValue?.value,
                groups.insert(field.path.names[1]).inserted
            else { continue }
            let advice =
                switch field.path.names[1] {
                case "tls": "name the certificates in spec.external.tls"
                case "restore": "use `restore --only-prefix`, or `backup export` for all keys"
                case "standby", "adopt": "declare another cluster for that"
                default: "remove it"
                }
            let message = "needs members that the operator runs, but spec.external is set; "
            refusals.append(FieldRefusal("\(field.path)", message + advice))
        }
        return refusals
    }

    private func tlsRefusals(
        of external: ClusterSpec.External,
        on runtime: RuntimeKind
    ) -> [FieldRefusal] {
        let hasFiles = external.caFile ?? external.certFile ?? external.keyFile != nil
        let secure = external.endpoints.count { $0.hasPrefix("https:") }
        var (path, message) = ("spec.external.tls", "")
        if secure != 0, secure != external.endpoints.count {
            (path, message) = ("spec.external.endpoints", "mixes http and https; use one of them")
        } else if runtime == .kubernetes, hasFiles {
            message = "files do not apply on Kubernetes; use spec.external.tls.secretName"
        } else if runtime == .machine, external.secretName != nil {
            message = "secretName applies only on Kubernetes; use caFile, certFile and keyFile"
        } else if (external.certFile == nil) != (external.keyFile == nil) {
            message = "needs both certFile and keyFile, or neither"
        } else if secure == 0, hasFiles || external.secretName != nil {
            message = "has no effect on http endpoints; change them to https, or remove it"
        } else {
            return []
        }
        return [FieldRefusal(path, message)]
    }
}

extension ClusterSpec {
    package var isExternal: Bool { external != nil }
}
