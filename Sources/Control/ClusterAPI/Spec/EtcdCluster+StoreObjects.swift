/// The backup fields that name Kubernetes objects, apart from those of a store.
extension EtcdCluster {
    private static let keysPath = "spec.backup.encryption.keySecretRef"
    private static let accountPath = "spec.backup.serviceAccountName"

    static let storeObjectGroups: [FieldGroup] = [
        FieldGroup.secret(keysPath, replacing: "keyFile")
    ]

    static let secretSummary = "Name of a Secret in the cluster's namespace."

    static let storeObjectFields: [SchemaField<EtcdCluster>] = [
        .text(
            "spec.backup.encryption.keySecretRef.name",
            optional: \.spec.backup.keySecretRef[or: .init()].name.orNil,
            .objectName,
            secretSummary
        ),
        .text(
            "spec.backup.encryption.keySecretRef.key",
            optional: \.spec.backup.keySecretRef[or: .init()].key,
            .secretKey,
            "Key that holds the encryption keys, in the format of keyFile."
        ),
        .text(
            "spec.backup.serviceAccountName",
            optional: \.spec.backup.serviceAccountName,
            .objectName,
            "Kubernetes only. Service account of the Pod that takes backups, for cloud workload "
                + "identity."
        ),
    ]

    static let storeObjectRules: [SpecRule<EtcdCluster>] = [
        requires(["name", "key"], in: keysPath)
    ]

    static func requires(_ names: [String], in group: String) -> SpecRule<EtcdCluster> {
        let paths: [String] = names.map { "\(group).\($0)" }
        let checks: [String] = names.map { "has(self.\($0))" }
        let verb = names.count == 1 ? "is" : "are"
        let message = "\(names.joined(separator: " and ")) \(verb) required"
        let cel = CELRule(at: group, checks.joined(separator: " && "), says: message)
        return SpecRule<EtcdCluster>(group, and: paths, cel: cel) { subject in
            let isComplete = paths.allSatisfy { subject.has($0) }
            return subject.has(group) && !isComplete ? message : nil
        }
    }

    /// The backup fields that are set and apply only on Kubernetes, each with advice for one
    /// machine.
    var storeObjectPaths: [(path: String, advice: String)] {
        let backup = spec.backup
        var found: [(path: String, advice: String)] = []
        func add(_ path: String, if isSet: Bool, _ advice: String) {
            if isSet { found.append((path: path, advice: advice)) }
        }
        for schema in StoreSchema.all {
            let store = spec[store: schema.slot]
            add("\(schema.path).pvc", if: store.pvc != nil, "use \(schema.path).file")
            for service in ClusterSpec.Backup.Service.allCases {
                guard let access = store[service: service] else { continue }
                let group = schema.path(of: service)
                add("\(group).caSecretRef", if: access.caSecretRef != nil, "use \(group).caFile")
                let hasSecret = access.credentialsSecretRef != nil
                add("\(group).credentialsSecretRef", if: hasSecret, "use \(group).credentialsFile")
            }
        }
        add(
            Self.standbyKeysPath,
            if: spec.standby?.keySecretRef != nil,
            "put the same keys in a file, and use spec.standby.encryption.keyFile"
        )
        add(
            Self.keysPath,
            if: backup.keySecretRef != nil,
            "put the same keys in a file, and use spec.backup.encryption.keyFile"
        )
        add(
            Self.restoreSecretPath,
            if: spec.restore?.urlSecretRef != nil,
            "put the URL in spec.restore.from.url"
        )
        add(
            Self.accountPath,
            if: backup.serviceAccountName != nil,
            "use the store's credentialsFile, or the operator's environment"
        )
        return found
    }

    /// The backup and restore fields that are set and name local files, each with advice for
    /// Kubernetes.
    var backupFilePaths: [(path: String, advice: String)] {
        let backup = spec.backup
        var found: [(path: String, advice: String)] = []
        func add(_ path: String, _ file: String?, use other: String) {
            if file != nil { found.append((path: path, advice: "use \(other)")) }
        }
        for schema in StoreSchema.all {
            let store = spec[store: schema.slot]
            add("\(schema.path).file", store.folder, use: "\(schema.path).pvc")
            for service in ClusterSpec.Backup.Service.allCases {
                guard let access = store[service: service] else { continue }
                let group = schema.path(of: service)
                add("\(group).caFile", access.caFile, use: "\(group).caSecretRef")
                let credentials = access.credentialsFile
                add("\(group).credentialsFile", credentials, use: "\(group).credentialsSecretRef")
            }
        }
        add("spec.standby.encryption.keyFile", spec.standby?.keyFile, use: Self.standbyKeysPath)
        add("spec.backup.encryption.keyFile", backup.keyFile, use: Self.keysPath)
        if spec.restore?.file?.hasPrefix(Self.podVolumePath + "/") != true {
            let other =
                "spec.restore.from.url, or remove spec.restore and then run `kubectl etcd-operator "
                + "restore --from-file`"
            add("spec.restore.from.file", spec.restore?.file, use: other)
        }
        return found
    }
}
