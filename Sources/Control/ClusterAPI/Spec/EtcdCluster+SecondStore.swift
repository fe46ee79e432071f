/// `spec.backup.secondary`. Nothing in it has a default in the CRD or in a stored spec, so that
/// clusters without it are unchanged.
extension EtcdCluster {
    private static let secondPath = "spec.backup.secondary"
    private static let secondStore = StoreSchema(slot: .secondary)

    static let secondStoreGroups: [FieldGroup] =
        [
            FieldGroup(
                secondPath,
                isAlternative: true,
                "A second store, which also receives every backup and the delta log. It uses "
                    + "spec.backup.encryption."
            ),
            FieldGroup(
                secondStore.path,
                isAlternative: true,
                "The second store. Set one of file, s3, pvc, azure and gcs."
            ),
            FieldGroup(
                "\(secondPath).retention",
                isAlternative: true,
                "Which backups to keep in the second store. A field that is unset has the default "
                    + "of the same field in spec.backup.retention, not its value."
            ),
        ] + secondStore.groups

    static let secondStoreFields: [SchemaField<EtcdCluster>] =
        secondStore.fields + retentionFields(isSecondary: true).map(\.absentByDefault)

    static let secondStoreRules: [SpecRule<EtcdCluster>] =
        [
            .error(
                secondPath,
                cel: CELRule(
                    at: secondPath,
                    StoreSchema.isSet(in: "self"),
                    says: "store is required"
                )
            ) { subject in
                guard subject.has(secondPath), !subject.hasStore(.secondary) else { return nil }
                return "store is required; set it, or remove \(secondPath)"
            },
            .error(
                secondPath,
                and: "spec.backup.store",
                cel: CELRule(
                    at: "spec.backup",
                    "!has(self.secondary) || \(StoreSchema.isSet(in: "self"))",
                    says: "secondary requires store"
                )
            ) { subject in
                guard subject.has(secondPath), !subject.hasStore(.primary) else { return nil }
                return "requires spec.backup.store; set that, or move the second store there"
            },
            differs("file", in: ["path"]) { store in
                store.folder.map { [$0.hasPrefix("/") ? "/" : "", segments($0)] }
            },
            differs("s3", in: ["endpoint", "bucket", "prefix"]) { store in
                store.s3.map { [segments($0.endpoint), $0.bucket, segments($0.prefix)] }
            },
            differs("pvc", in: ["claimName", "path"]) { store in
                store.pvc.map { [$0.claimName, segments($0.path)] }
            },
            differs("azure", in: ["endpoint", "account", "container", "prefix"]) { store in
                store.azure.map {
                    [segments($0.endpoint), $0.account, $0.container, segments($0.prefix)]
                }
            },
            differs("gcs", in: ["endpoint", "bucket", "prefix"]) { store in
                store.gcs.map { [segments($0.endpoint), $0.bucket, segments($0.prefix)] }
            },
        ]

    /// Rejects two stores at one location, which would prune each other's backups. The API server
    /// compares the fields literally; the operator also ignores redundant slashes.
    private static func differs(
        _ kind: String,
        in fields: [String],
        place: @escaping @Sendable (ClusterSpec.Backup.Store) -> [String]?
    ) -> SpecRule<EtcdCluster> {
        let (first, second) = ("self.store.\(kind)", "self.secondary.store.\(kind)")
        let groups = ["self.store", first, "self.secondary", "self.secondary.store", second]
        var tests: [String] = groups.map { "!has(\($0))" }
        for field in fields {
            let (one, other) = ("\(first).\(field)", "\(second).\(field)")
            tests.append("(has(\(one)) ? !has(\(other)) || \(one) != \(other) : has(\(other)))")
        }
        return .error(
            "\(secondStore.path).\(kind)",
            and: "spec.backup.store.\(kind)",
            cel: CELRule(
                at: "spec.backup",
                tests.joined(separator: " || "),
                says: "secondary.store.\(kind) must not be the same place as store.\(kind)"
            )
        ) { subject in
            let backup = subject.cluster.spec.backup
            guard let own = place(backup.secondary.store), own == place(backup.store) else {
                return nil
            }
            return "is the same place as spec.backup.store; change its "
                + fields.joined(separator: " or ")
        }
    }

    private static func segments(_ path: String?) -> String {
        (path ?? "").split(separator: "/").filter { $0 != "." }.joined(separator: "/")
    }
}

extension SpecRule.Subject where Kind == EtcdCluster {
    /// Whether the manifest configures a store in `slot`, even an invalid one.
    func hasStore(_ slot: ClusterSpec.StoreSlot) -> Bool {
        StoreSchema.kinds.contains { has("\(slot.path).\($0)") }
    }
}
