/// Converts etcd-druid's `spec.backup`, whose fields depend on each other.
extension Converter {
    private static let storeSettings: Set<String> = [
        "fullSnapshotSchedule", "deltaSnapshotPeriod", "deltaSnapshotMemoryLimit",
        "deltaSnapshotRetentionPeriod", "garbageCollectionPolicy", "maxBackupsLimitBasedGC",
    ]

    mutating func take(druidBackup tree: FieldTree, at path: FieldPath) {
        let settings = fields(of: tree, at: path)
        if let store = settings.first(where: { $0.key == "store" }) {
            take(store: store, at: path.appending("store"))
        }
        let hasStore = cluster.spec.backup.store.isThere
        // Omitted fields get druid's defaults, which differ from ours.
        let period = Converter.text(of: tree["deltaSnapshotPeriod"]) ?? "20s"
        // A period below one second disables delta snapshots.
        let hasDeltas = (Converter.duration(period) ?? Duration.seconds(1)) >= Duration.seconds(1)
        let isLimited = Converter.text(of: tree["garbageCollectionPolicy"]) != "Exponential"
        if hasStore {
            set("spec.backup.schedule", .string("0 * * * *"), nil)
            set(
                "spec.backup.retention.policy",
                .string(isLimited ? "KeepLast" : "Exponential"),
                nil
            )
            set("spec.backup.continuous.enabled", .bool(hasDeltas), nil)
            if hasDeltas { set("spec.backup.continuous.flushInterval", .string("20s"), nil) }
        }
        for field in settings where field.key != "store" {
            let child = path.appending(field.key)
            if !Converter.storeSettings.contains(field.key) {
                drop(child, nil, field.keyMark)
            } else if !hasStore {
                warn(child, "was dropped, because there is no backup store", field.keyMark)
            } else {
                take(setting: field, at: child, hasDeltas: hasDeltas, isLimited: isLimited)
            }
        }
    }

    private mutating func take(
        setting field: FieldTree.Field,
        at path: FieldPath,
        hasDeltas: Bool,
        isLimited: Bool
    ) {
        let tree = field.value
        let text = Converter.text(of: tree) ?? ""
        switch field.key {
        case "fullSnapshotSchedule": set("spec.backup.schedule", tree.value, tree.mark)
        case "garbageCollectionPolicy":
            guard text != "Exponential", text != "LimitBased" else { return }
            reject(tree, at: path, "Exponential or LimitBased")
        case "maxBackupsLimitBasedGC" where isLimited:
            setNearest("spec.backup.retention.keepLast", tree, from: path)
        case "deltaSnapshotPeriod":
            if hasDeltas { setNearest("spec.backup.continuous.flushInterval", tree, from: path) }
        case "deltaSnapshotMemoryLimit" where hasDeltas:
            setNearest("spec.backup.continuous.flushSize", tree, from: path)
        case "deltaSnapshotRetentionPeriod" where hasDeltas:
            let window = Converter.duration(text)
            if window == Duration.zero { return }
            setNearest("spec.backup.retention.window", tree, from: path)
            // A window adds to any policy, except that its default value needs policy Window.
            if window == ClusterSpec.Backup.Retention().window {
                set("spec.backup.retention.policy", .string("Window"), nil)
            }
        default: warn(path, "was dropped, because it has no effect in this spec", field.keyMark)
        }
    }

    private mutating func take(store field: FieldTree.Field, at path: FieldPath) {
        let tree = field.value
        let provider = Converter.text(of: tree["provider"]) ?? ""
        let container = Converter.text(of: tree["container"]) ?? ""
        let prefix = Converter.text(of: tree["prefix"]) ?? ""
        let endpoint = Converter.text(of: tree["endpointOverride"])
        let name = provider.lowercased()
        let isAWS = name == "aws" || name == "s3"
        let isCompatible = ["stackit", "ecs", "dell", "ocs", "openshift"].contains(name)
        let isAzure = name == "azure" || name == "abs"
        let isGoogle = name == "gcp" || name == "gcs"
        var used: Set<String> = ["provider", "container", "prefix"]
        if name == "local" {
            let parts = ["/etc/gardener/local-backupbuckets", container, prefix]
            let directory = parts.filter { !$0.isEmpty }.joined(separator: "/")
            set("spec.backup.store.file.path", .string(directory), tree.mark)
            let message = "assumed the host path \(directory); check spec.backup.store.file.path"
            warn(path, message, field.keyMark)
        } else if !container.isEmpty, isAWS || (isCompatible && endpoint != nil) {
            let s3 = "spec.backup.store.s3"
            set("\(s3).bucket", .string(container), tree.mark)
            set("\(s3).region", .string("us-east-1"), tree.mark)
            if !prefix.isEmpty { set("\(s3).prefix", .string(prefix), tree.mark) }
            if let endpoint { set("\(s3).endpoint", .string(endpoint), tree.mark) }
            used.insert("endpointOverride")
            let message =
                "assumed region us-east-1; copy the region and any endpoint from the store's "
                + "Secret to \(s3)"
            warn(path, message, field.keyMark)
        } else if !container.isEmpty, isAzure || isGoogle {
            let group = isAzure ? "spec.backup.store.azure" : "spec.backup.store.gcs"
            set("\(group).\(isAzure ? "container" : "bucket")", .string(container), tree.mark)
            if !prefix.isEmpty { set("\(group).prefix", .string(prefix), tree.mark) }
            if let secret = Converter.text(of: tree["secretRef"]?["name"]) {
                set("\(group).credentialsSecretRef.name", .string(secret), tree.mark)
                if isGoogle {
                    let key = "\(group).credentialsSecretRef.key"
                    set(key, .string("serviceaccount.json"), tree.mark)
                }
                used.insert("secretRef")
            }
            if isAzure {
                setAzureAccount(endpoint: endpoint, from: field, at: path)
            } else if let endpoint {
                // druid's override may include the path of the JSON API.
                let url = endpoint.firstRange(of: "/storage/v1").map { endpoint[..<$0.lowerBound] }
                set("\(group).endpoint", .string(url.map(String.init) ?? endpoint), tree.mark)
            }
            used.insert("endpointOverride")
        } else {
            // Without its endpoint, an S3-compatible store would turn into a bucket on AWS.
            let cause =
                isAWS || isCompatible || isAzure || isGoogle
                ? "its bucket or endpoint is not in the manifest"
                : "provider \"\(provider)\" is not supported"
            let consequence = loseBackups()
            return warn(path, "was dropped, because \(cause): \(consequence)", field.keyMark)
        }
        for other in fields(of: tree, at: path) where !used.contains(other.key) {
            let isCredentials = other.key == "secretRef" && (isAWS || isCompatible)
            let remedy = "set spec.backup.store.s3.credentialsFile or the AWS environment variables"
            drop(path.appending(other.key), isCredentials ? remedy : nil, other.keyMark)
        }
    }

    /// druid reads the account name from the store's Secret. Any valid name could be a third
    /// party's account, so the placeholder comes with an endpoint that cannot be resolved.
    private mutating func setAzureAccount(
        endpoint: String?,
        from field: FieldTree.Field,
        at path: FieldPath
    ) {
        let azure = "spec.backup.store.azure"
        set("\(azure).account", .string("placeholder"), field.value.mark)
        let url = endpoint ?? "https://placeholder.invalid"
        set("\(azure).endpoint", .string(url), field.value.mark)
        var message =
            "the storage account is not in the manifest, so BACKUPS WILL FAIL until you copy "
            + "storageAccount from the store's Secret to \(azure).account"
        if endpoint == nil { message += ", and remove the placeholder in \(azure).endpoint" }
        warn(path, message, field.keyMark)
    }

    /// Sets a field to a value, or with a warning to the nearest value in the field's range.
    private mutating func setNearest(_ target: String, _ tree: FieldTree, from path: FieldPath) {
        let text = Converter.text(of: tree) ?? ""
        let type = EtcdCluster.schema.field(FieldPath(parsing: target))?.type
        guard let type, let limit = Converter.limit(of: type, exceededBy: text) else {
            return set(target, tree.value, tree.mark)
        }
        set(target, Converter.number(limit), tree.mark)
        warn(path, "changed from \(text) to \(limit), the limit of \(target)", tree.mark)
    }

    private static func limit(of type: FieldType, exceededBy text: String) -> String? {
        switch type {
        case .integer(let range): return bound(of: range, passedBy: Int64(text))?.description
        case .duration(let range, _, _): return bound(of: range, passedBy: duration(text))?.text
        case .quantity(let range):
            let size = try? Quantity(parsing: text)
            return bound(of: range, passedBy: size)?.description
        default: return nil
        }
    }

    private static func bound<Value: Comparable>(
        of range: ClosedRange<Value>,
        passedBy value: Value?
    ) -> Value? {
        guard let value, !range.contains(value) else { return nil }
        return value < range.lowerBound ? range.lowerBound : range.upperBound
    }
}
