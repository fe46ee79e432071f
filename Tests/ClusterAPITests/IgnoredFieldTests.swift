import ClusterAPI
import Testing
import YAML

/// A field that is set but has no effect gets a warning.
@Suite struct IgnoredFieldTests {
    /// Settings are written as `PATH=VALUE`, with paths relative to `spec`.
    struct Pair: CustomTestStringConvertible, Sendable {
        /// The setting that has no effect.
        let field: String
        /// Other settings of the spec in which it has no effect.
        var given: [String] = []
        /// The setting that gives it an effect. The warning must name its path.
        let fix: String
        /// Further settings that the fix requires.
        var needs: [String] = []

        var testDescription: String { "\(field) without \(fix)" }
    }

    private static let store = "backup.store={file: {path: /backups}}"
    private static let defragment = "maintenance.defragment.schedule='@daily'"

    static let pairs: [Pair] = [
        // The default value counts too, because the user wrote it.
        Pair(
            field: "settings.autoCompaction.retention=1h",
            fix: "settings.autoCompaction.mode=Periodic"
        ),
        Pair(
            field: "settings.autoCompaction.retention=2h",
            given: ["settings.autoCompaction.mode=Revision"],
            fix: "settings.autoCompaction.mode=Periodic"
        ),
        Pair(
            field: "settings.autoCompaction.revisions=5",
            given: ["settings.autoCompaction.mode=Periodic"],
            fix: "settings.autoCompaction.mode=Revision"
        ),
        Pair(
            field: "settings.extraArgs={max-wals: '9', max-txn-ops: '256'}",
            fix: "engine.type=etcd",
            needs: ["engine.etcd.binary=/usr/bin/etcd"]
        ),
        Pair(
            field: "healing.quorumLoss.after=5m",
            given: ["healing.quorumLoss.policy=Manual"],
            fix: "healing.quorumLoss.policy=Automatic"
        ),
        Pair(
            field: "healing.dataLoss.after=5m",
            given: [store, "healing.dataLoss.policy=Never"],
            fix: "healing.dataLoss.policy=Automatic"
        ),
        Pair(field: "healing.dataLoss.after=5m", fix: store),
        Pair(field: "healing.dataLoss.policy=Automatic", fix: store),
        Pair(field: "maintenance.defragment.freeSpaceAbove=1Gi", fix: defragment),
        Pair(field: "maintenance.defragment.ratioAbove=0.5", fix: defragment),
        Pair(
            field: defragment,
            given: ["maintenance.defragment.ratioAbove=1"],
            fix: "maintenance.defragment.ratioAbove=0.5"
        ),
        Pair(
            field: defragment,
            given: ["storage.quota=100Mi"],
            fix: "maintenance.defragment.freeSpaceAbove=10Mi"
        ),
        Pair(
            field: "maintenance.hashCheck=1m",
            given: ["replicas=1", "engine.type=etcd", "engine.etcd.binary=/usr/bin/etcd"],
            fix: "replicas=3"
        ),
        Pair(field: "upgrade.backupFirst=Required", fix: store),
        Pair(field: "backup.retention.policy=KeepLast", fix: store),
        Pair(field: "backup.retention.keepLast=10", fix: store),
        Pair(field: "backup.retention.window=7d", fix: store),
        Pair(field: "backup.encryption.keyFile=/key", fix: store),
        Pair(field: "backup.objectives.rpo=1h", fix: store),
        Pair(field: "backup.objectives.rto=1h", fix: store),
        Pair(
            field: "backup.retention.keepLast=7",
            given: [store, "backup.retention.policy=Window"],
            fix: "backup.retention.policy=KeepLast"
        ),
        Pair(
            field: "backup.retention.window=30d",
            given: [store, "backup.retention.policy=KeepLast"],
            fix: "backup.retention.policy=Window"
        ),
        Pair(field: "backup.continuous.window=7d", fix: store),
        Pair(
            field: "backup.timeZone=Asia/Tokyo",
            given: [store, "backup.schedule=''"],
            fix: "backup.schedule='@daily'"
        ),
        Pair(
            field: "backup.timeZone=Asia/Tokyo",
            given: [store, "backup.schedule=''"],
            fix: "backup.verify.schedule='@daily'"
        ),
        Pair(
            field: "backup.continuous.flushInterval=5s",
            given: [store, "backup.continuous.enabled=false"],
            fix: "backup.continuous.enabled=true"
        ),
        Pair(
            field: "backup.continuous.flushSize=1Mi",
            given: [store, "backup.continuous.enabled=false"],
            fix: "backup.continuous.enabled=true"
        ),
        Pair(
            field: "backup.store.s3.caFile=/ca.pem",
            given: [
                "backup.store.s3.bucket=backups", "backup.store.s3.region=us-east-1",
                "backup.store.s3.endpoint='http://s3.example.com'",
            ],
            fix: "backup.store.s3.endpoint='https://s3.example.com'"
        ),
        Pair(
            field: "restore.allowOldUsers=true",
            given: [store, "restore.id=first", "restore.from.backup=full-1"],
            fix: "restore.from.backup=latest"
        ),
    ]

    @Test(arguments: pairs)
    func `a spec field without effect gets a warning that names the field it depends on`(pair: Pair)
        throws
    {
        let broken = try decode(pair.given + [pair.field])
        #expect(broken.resource != nil)
        let paths = broken.problems.map(\.path)
        #expect(paths == [path(of: pair.field)], "\(broken.problems)")
        let warning = try #require(broken.warnings.first)
        #expect(warning.message.contains(path(of: pair.fix)), "\(warning)")
        #expect(warning.mark != nil)

        let fixed = try decode(pair.given + pair.needs + [pair.field, pair.fix])
        #expect(fixed.problems.isEmpty, "\(fixed.problems)")
    }

    @Test(
        arguments: [
            "replicas=1", "healing.quorumLoss.policy=Never", "healing.dataLoss.policy=Never",
            "upgrade.backupFirst=Never", "backup.objectives.rpo=0s",
            "settings.extraArgs={max-txn-ops: '256'}",
        ]
    )
    func `a single replica, extra etcd flags or a disabled feature causes no spec warning`(
        setting: String
    ) throws {
        let decoded = try decode([setting])
        #expect(decoded.problems.isEmpty, "\(decoded.problems)")
    }

    @Test
    func `in a spec with every field set, only an ineffective non-default value gets a warning`() {
        var cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        cluster.spec.settings.autoCompaction.revisions = 5
        let paths = EtcdCluster.decode(cluster.tree).problems.map(\.path)
        #expect(paths == ["spec.settings.autoCompaction.revisions"])
    }

    @Test func `an EtcdBackup gets a warning if its cluster has no backup store`() throws {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdBackup
            metadata: {name: now}
            spec: {cluster: orders}
            """
        let nodes = try Node.parse(text)
        let node = try #require(nodes.first)
        let request = try #require(EtcdBackup.decode(node.tree).resource)
        var cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        #expect(request.warning(given: cluster)?.path == "spec.cluster")
        cluster.spec.backup.store.folder = "/backups"
        #expect(request.warning(given: cluster) == nil)
        let other = EtcdCluster(metadata: Metadata(name: "other"))
        #expect(request.warning(given: other) == nil)
    }

    private func path(of setting: String) -> String {
        "spec.\(setting.prefix { $0 != "=" })"
    }

    /// A later setting replaces an earlier one with the same path.
    private func decode(_ settings: [String]) throws -> Decoded<EtcdCluster> {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: orders}
            spec: \(flowMap(settings))
            """
        let nodes = try Node.parse(text)
        let node = try #require(nodes.first)
        return EtcdCluster.decode(node.tree)
    }

    /// Turns `a.b=1` and `a.c=2` into `{a: {b: 1, c: 2}}`.
    private func flowMap(_ settings: [String]) -> String {
        var values: [String: String] = [:]
        var groups: [String: [String]] = [:]
        for setting in settings {
            let key = String(setting.prefix { $0 != "." && $0 != "=" })
            let rest = setting.dropFirst(key.count)
            if rest.first == "=" {
                values[key] = String(rest.dropFirst())
            } else {
                groups[key, default: []].append(String(rest.dropFirst()))
            }
        }
        for (key, group) in groups { values[key] = flowMap(group) }
        let entries: [String] = values.map { "\($0.key): \($0.value)" }
        let body = entries.sorted().joined(separator: ", ")
        return "{\(body)}"
    }
}
