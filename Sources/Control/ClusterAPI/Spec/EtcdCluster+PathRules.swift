extension ClusterSpec {
    /// Every path in the spec, by the field that holds it.
    package var pathsByField: [String: [String]] {
        var paths: [String: [String]] = ["spec.storage.paths": storage.paths]
        func add(_ field: String, _ path: String?) { paths[field] = path.map { [$0] } ?? [] }
        add("spec.engine.etcd.binary", nil)
        if case .etcd(_, let binary, nil) = engine { add("spec.engine.etcd.binary", binary) }
        add("spec.auth.credentialsFile", auth.credentialsFile)
        add("spec.auth.rootPassword.file", auth.rootPassword.file)
        for (path, source) in tls.provided.sources { add("\(path).directory", source.directory) }
        add("spec.backup.store.file.path", backup.store.folder)
        add("spec.backup.store.s3.caFile", backup.store.s3?.caFile)
        add("spec.backup.store.s3.credentialsFile", backup.store.s3?.credentialsFile)
        add("spec.backup.encryption.keyFile", backup.keyFile)
        add("spec.restore.from.file", restore?.file)
        return paths
    }
}

extension EtcdCluster {
    /// Only warnings, because each of these is also a valid relative path.
    static let pathRules: [SpecRule<EtcdCluster>] = ClusterSpec().pathsByField.keys.sorted()
        .map { pathRule(for: $0) }

    private static func pathRule(for field: String) -> SpecRule<EtcdCluster> {
        .warning(field) { subject in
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
