extension EtcdCluster {
    static let rules: [SpecRule<EtcdCluster>] = [
        engineRules, securityRules, timingRules, backupRules, restoreRules, targetRules, advice,
        pathRules, ignoredFieldRules, objectRules, serviceRules, adoptionRules, externalRules,
        flagRules,
    ].flatMap(\.self)

    private static let engineRules: [SpecRule<EtcdCluster>] = [
        .error(
            "spec.engine.embedded",
            and: "spec.engine.type",
            cel: CELRule(
                at: "spec.engine",
                "self.type == 'embedded' || !has(self.embedded)",
                says: "embedded may only be set when type is embedded"
            )
        ) { subject in
            guard subject.has("spec.engine.embedded"), case .etcd = subject.cluster.spec.engine
            else { return nil }
            return "must not be set when spec.engine.type is etcd; remove this field or the type"
        },
        .error(
            "spec.engine.etcd",
            and: "spec.engine.type",
            cel: CELRule(
                at: "spec.engine",
                "self.type == 'etcd' || !has(self.etcd)",
                says: "etcd may only be set when type is etcd"
            )
        ) { subject in
            guard subject.has("spec.engine.etcd"), case .embedded = subject.cluster.spec.engine
            else { return nil }
            return "must not be set when spec.engine.type is embedded; set the type to etcd or "
                + "remove this field"
        },
        .error(
            "spec.engine.etcd.binary",
            and: "spec.engine.type",
            cel: CELRule(
                at: "spec.engine",
                "self.type != 'etcd' "
                    + "|| (has(self.etcd) && (has(self.etcd.binary) || has(self.etcd.image)))",
                says: "etcd.image (on one machine, etcd.binary) is required when type is etcd"
            )
        ) { subject in
            guard case .etcd(_, binary: "", image: nil) = subject.cluster.spec.engine else {
                return nil
            }
            return "is required when spec.engine.type is etcd; set it to the path of an etcd "
                + "binary, or on Kubernetes set spec.engine.etcd.image"
        },
        .error(
            "spec.settings.writeLog.prefixes",
            and: "spec.engine.type",
            cel: CELRule(
                at: "spec",
                "!has(self.engine) || self.engine.type == 'embedded' || !has(self.settings) "
                    + "|| !has(self.settings.writeLog) "
                    + "|| !has(self.settings.writeLog.prefixes) "
                    + "|| size(self.settings.writeLog.prefixes) == 0",
                says: "settings.writeLog needs the embedded engine"
            )
        ) { subject in
            let spec = subject.cluster.spec
            guard !spec.settings.writeLogPrefixes.isEmpty, case .etcd = spec.engine else {
                return nil
            }
            return "needs the embedded engine, because upstream etcd has no write log; remove this "
                + "field, or set spec.engine.type to embedded"
        },
    ]

    private static let timingRules: [SpecRule<EtcdCluster>] = [
        .error(
            "spec.settings.electionTimeout",
            and: "spec.settings.heartbeatInterval",
            // CEL can add durations but not multiply them.
            cel: CELRule(
                at: "spec.settings",
                """
                [\(CELRule.duration("self.heartbeatInterval"))].all(beat, \
                \(CELRule.duration("self.electionTimeout")) >= beat + beat + beat + beat + beat)
                """,
                says: "electionTimeout must be at least five times heartbeatInterval"
            )
        ) { subject in
            let settings = subject.cluster.spec.settings
            let least = settings.heartbeatInterval * ClusterSpec.Settings.leastBeats
            guard settings.electionTimeout < least else { return nil }
            return "expected at least \(least.text), five times spec.settings.heartbeatInterval "
                + "(\(settings.heartbeatInterval.text)), found \(settings.electionTimeout.text)"
        },
        .error(
            "spec.healing.replaceAfter",
            and: "spec.healing.unhealthyAfter",
            cel: CELRule(
                at: "spec.healing",
                CELRule.duration("self.replaceAfter") + " >= "
                    + CELRule.duration("self.unhealthyAfter"),
                says: "replaceAfter must be at least unhealthyAfter"
            )
        ) { subject in
            let healing = subject.cluster.spec.healing
            guard healing.replaceAfter < healing.unhealthyAfter else { return nil }
            return "expected at least spec.healing.unhealthyAfter "
                + "(\(healing.unhealthyAfter.text)), found \(healing.replaceAfter.text)"
        },
        .error(
            "spec.network.basePort",
            cel: CELRule(
                at: "spec.network.basePort",
                "self == 0 || self >= 1024",
                says: "basePort must be 0 or a port from 1024 to 65500"
            )
        ) { subject in
            let port = subject.cluster.spec.network.basePort
            guard (1..<1024).contains(port) else { return nil }
            return "expected 0 or a port from 1024 to 65500, found \(port)"
        },
    ]

    private static let advice: [SpecRule<EtcdCluster>] = [
        .warning("spec.replicas") { subject in
            let replicas = subject.cluster.spec.replicas
            if replicas == 0 {
                return "0 stops all members: the cluster is unavailable, but its data is kept"
            }
            guard replicas.isMultiple(of: 2) else { return nil }
            return "\(replicas) members tolerate no more failures than \(replicas - 1); use an odd "
                + "number"
        },
        .warning("spec.storage.quota") { subject in
            let quota = subject.cluster.spec.storage.quota
            guard quota > Quantity(bytes: 8 << 30) else { return nil }
            return "\(quota) exceeds etcd's suggested maximum of 8Gi; starting a member and "
                + "sending it a snapshot will be slow"
        },
        .warning("spec.storage.size", and: "spec.storage.quota", "spec.storage.maxSize") {
            subject in
            let storage = subject.cluster.spec.storage
            let largest = [storage.size, storage.maxSize].compactMap(\.self).max()
            guard let size = largest, size <= storage.quota else { return nil }
            return "a volume of \(size) fills up before the database reaches its quota of "
                + "\(storage.quota); raise the size, or lower spec.storage.quota"
        },
        .warning("spec.settings.maxRequestBytes") { subject in
            let size = subject.cluster.spec.settings.maxRequestBytes
            guard size > Quantity(bytes: 10 << 20) else { return nil }
            return "requests above 10Mi delay heartbeats and may trigger leader elections"
        },
        .warning("spec.network.basePort") { subject in
            let port = subject.cluster.spec.network.basePort
            guard (32_768...60_999).contains(port) else { return nil }
            return "\(port) is in the default ephemeral port range of Linux, so a member may find "
                + "its port in use after a restart; use a port below 32768"
        },
        everyMinute("spec.backup.schedule", "backups") { $0.backup.schedule },
        everyMinute("spec.backup.verify.schedule", "drills") { $0.backup.drillSchedule },
        everyMinute("spec.maintenance.defragment.schedule", "runs") {
            $0.maintenance.defragment.schedule
        },
    ]

    /// Warns of a `*` in the minute field that was probably meant to be 0.
    private static func everyMinute(
        _ path: String,
        _ runs: String,
        schedule: @escaping @Sendable (ClusterSpec) -> Schedule?
    ) -> SpecRule<EtcdCluster> {
        .warning(path) { subject in
            guard let meant = schedule(subject.cluster.spec)?.oncePerHour else { return nil }
            return "matches every minute of its hours, which means \(meant.hours * 60) \(runs) a "
                + "day; for \(meant.hours) a day, use \"\(meant.text)\""
        }
    }
}
