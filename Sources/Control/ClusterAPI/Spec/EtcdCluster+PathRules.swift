extension ClusterSpec {
    /// Every file path in the spec, keyed by field.
    package var pathsByField: [String: [String]] {
        var paths: [String: [String]] = ["spec.storage.paths": storage.paths]
        func add(_ field: String, _ path: String?) { paths[field] = path.map { [$0] } ?? [] }
        add("spec.engine.etcd.binary", nil)
        if case .etcd(_, let binary, nil) = engine { add("spec.engine.etcd.binary", binary) }
        add("spec.auth.credentialsFile", auth.credentialsFile)
        add("spec.auth.rootPassword.file", auth.rootPassword.file)
        for (path, source) in tls.provided.sources { add("\(path).directory", source.directory) }
        for schema in StoreSchema.all {
            let store = self[store: schema.slot]
            add("\(schema.path).file.path", store.folder)
            for service in Backup.Service.allCases {
                let access = store[service: service]
                add("\(schema.path(of: service)).caFile", access?.caFile)
                add("\(schema.path(of: service)).credentialsFile", access?.credentialsFile)
            }
        }
        add("spec.standby.encryption.keyFile", standby?.keyFile)
        add("spec.backup.encryption.keyFile", backup.keyFile)
        add("spec.external.tls.caFile", external?.caFile)
        add("spec.external.tls.certFile", external?.certFile)
        add("spec.external.tls.keyFile", external?.keyFile)
        add("spec.restore.from.file", restore?.file)
        return paths
    }
}

extension EtcdCluster {
    /// These are only warnings, because each suspicious path is also a valid relative path.
    static let pathRules: [SpecRule<EtcdCluster>] = ClusterSpec().pathsByField.keys.sorted()
        .map { pathRule(for: $0) }

    private static func pathRule(for field: String) -> SpecRule<EtcdCluster> {
        .warning(field) { subject in
            guard subject.has(field) else { return nil }
            for path in subject.cluster.spec.pathsByField[field] ?? [] {
                if path.hasPrefix("~") || path.hasPrefix("$") || path.contains("${") {
                    return "~ and variables are not expanded in \"\(path)\"; use an absolute path"
                }
                if path.contains("://") {
                    return "\"\(path)\" is read as a relative path, not a URL; use an absolute path"
                }
            }
            return nil
        }
    }
}
