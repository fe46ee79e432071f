extension EtcdCluster {
    static let standbyKeysPath = "spec.standby.encryption.keySecretRef"
    private static let standbyStore = StoreSchema(slot: .standby)
    private static let standbySecondStore = StoreSchema(slot: .standbySecondary)

    static let standbyGroups: [FieldGroup] =
        [
            FieldGroup(
                "spec.standby",
                isAlternative: true,
                "Makes a new cluster a warm standby, which serves nothing and follows another "
                    + "cluster's backups until it is promoted. After promotion it has no effect, "
                    + "and can stay or be removed."
            ),
            FieldGroup(
                standbyStore.path,
                isAlternative: true,
                "The store that holds the source's backups. Only a promotion writes to it, "
                    + "if it may. Defaults to spec.backup.store."
            ),
            FieldGroup(
                "spec.standby.secondary",
                isAlternative: true,
                "The source's second store, so that the standby can follow while either is gone."
            ),
            FieldGroup(
                standbySecondStore.path,
                isAlternative: true,
                "Defaults to spec.backup.secondary.store, unless "
                    + "spec.standby.store is set."
            ),
            FieldGroup(
                "spec.standby.encryption",
                isAlternative: true,
                "The keys of the source's backups. Defaults to spec.backup.encryption."
            ),
            FieldGroup.secret(standbyKeysPath, replacing: "keyFile"),
        ] + standbyStore.groups + standbySecondStore.groups

    static let standbyFields: [SchemaField<EtcdCluster>] = {
        let source: SchemaField<EtcdCluster> = .text(
            "spec.standby.cluster",
            optional: \.spec.standby[or: .init()].cluster.orNil,
            .clusterName,
            "The source, whose backups the standby follows. Required for a standby."
        )
        let others: [SchemaField<EtcdCluster>] = [
            .text(
                "spec.standby.timeline",
                optional: \.spec.standby[or: .init()].timeline,
                .label(maxLength: 63),
                "A timeline as shown by `backup list`. The standby follows the cluster that wrote "
                    + "it, even if that replaces the standby's data. Set it only if the status "
                    + "asks you to."
            ),
            .text(
                "spec.standby.encryption.keyFile",
                optional: \.spec.standby[or: .init()].keyFile,
                .path,
                "Path to a file of the source's encryption keys, in the format of "
                    + "spec.backup.encryption.keyFile. Defaults to the keys of spec.backup."
            ),
            .text(
                "\(standbyKeysPath).name",
                optional: \.spec.standby[or: .init()].keySecretRef[or: .init()].name.orNil,
                .objectName,
                secretSummary
            ),
            .text(
                "\(standbyKeysPath).key",
                optional: \.spec.standby[or: .init()].keySecretRef[or: .init()].key,
                .secretKey,
                "Key that holds the encryption keys, in the format of keyFile."
            ),
            .boolean(
                "spec.standby.allMembers",
                \.spec.standby[or: .init()].allMembers,
                "If true, each of spec.replicas members keeps the data, so that a promotion starts "
                    + "them all. Otherwise it starts one, and the others join."
            ).absentByDefault,
            .boolean(
                "spec.standby.promote",
                \.spec.standby[or: .init()].promote,
                "If true, the standby stops following and serves the data that it has. This cannot "
                    + "be undone, and does not stop the source."
            ).absentByDefault,
        ]
        return [source] + standbyStore.fields + standbySecondStore.fields + others
    }()

    static let standbyRules: [SpecRule<EtcdCluster>] = [
        requires(["cluster"], in: "spec.standby"),
        requires(["name", "key"], in: standbyKeysPath),
        .error(
            standbyStore.path,
            and: "spec.backup.store",
            cel: CELRule(
                at: "spec",
                "!has(self.standby) || \(StoreSchema.isSet(in: "self.standby")) "
                    + "|| (has(self.backup) && \(StoreSchema.isSet(in: "self.backup")))",
                says: "standby requires standby.store or backup.store"
            )
        ) { subject in
            guard subject.has("spec.standby"), !subject.hasStore(.standby),
                !subject.hasStore(.primary)
            else { return nil }
            return "is required without spec.backup.store; set it to the store that holds the "
                + "source's backups"
        },
        .error(
            "spec.standby",
            cel: CELRule(
                at: "spec",
                "!has(self.standby) || !has(self.adopt)",
                says: "standby and adopt are mutually exclusive"
            )
        ) { subject in
            guard subject.has("spec.standby"), subject.has("spec.adopt") else { return nil }
            return "must not be set together with spec.adopt; declare the standby and the "
                + "adoption as two clusters"
        },
    ]
}
