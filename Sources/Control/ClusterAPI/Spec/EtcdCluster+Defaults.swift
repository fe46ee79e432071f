extension EtcdCluster {
    package mutating func inferDefaults(isSet: (_ path: String) -> Bool) {
        // Retention cannot tell `window: 30d` from an unset window. Policy Window keeps those 30
        // days, which include everything that the default policy keeps.
        guard isSet("spec.backup.retention.window"), !isSet("spec.backup.retention.policy"),
            spec.backup.retention.window == ClusterSpec.Backup.Retention().window
        else { return }
        spec.backup.retention.policy = .window
    }
}
