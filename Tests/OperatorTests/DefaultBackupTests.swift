import Adapters
import ClusterAPI
import ClusterModel
import TestKit
import Testing

/// Naming a store is enough, and no existing backup expires because of that.
@Suite struct DefaultBackupTests {
    /// A cluster that accepts specs as the worker does, and stores its record after each.
    private struct Cluster {
        let isServed: Bool
        /// Fields of the spec besides `backup`, each followed by a comma.
        let others: String
        var record: ClusterRecord
        var advice: String?

        /// The schedule, whether the log is on, and its window in hours.
        var backups: String {
            let backup = record.accepted.spec.backup
            let hours = backup.continuous.window.components.seconds / 3600
            return "\(backup.schedule?.text ?? "none") \(backup.continuous.isEnabled) \(hours)"
        }

        /// - Parameter fields: Those of `spec.backup` besides the store; nil for no store.
        init(_ fields: String?, isServed: Bool, others: String = "") throws {
            (self.isServed, self.others) = (isServed, others)
            let new = try #require(try Self.decode(fields, others, isServed, nil).resource)
            let slot: ClusterRecord.Slot =
                isServed
                ? ClusterRecord.Slot(member: "orders-0", domain: "orders.default.svc")
                : ClusterRecord.Slot(address: "127.0.0.1", block: 23_790, number: 0)
            record = ClusterRecord(cluster: new, uid: "u", token: "t", slots: [slot], source: "")
            try accept(fields)
        }

        mutating func accept(_ fields: String?) throws {
            let (others, isServed) = (self.others, self.isServed)
            let new = try #require(try Self.decode(fields, others, isServed, nil).resource)
            let resolved = try record.resolve(new) {
                try? Self.decode(fields, others, isServed, $0)
            }
            record.accept(resolved.cluster)
            advice = resolved.warnings.first { $0.path == "spec.backup" }?.message
            record = try JSON.decode(ClusterRecord.self, from: JSON.encode(record, pretty: false))
        }

        /// Loads the record as 0.5.0 would have stored it.
        mutating func makeOld() throws {
            record.accepted.spec.backup.continuous.window = .zero
            record.defaults.trustsStatedBackups = false
            let tree = try JSON.decode(FieldTree.self, from: JSON.encode(record, pretty: false))
            let old = FieldTree(.map(tree.fields.filter { $0.key != "defaultBackups" }))
            record = try JSON.decode(ClusterRecord.self, from: JSON.encode(old, pretty: false))
        }

        private static func decode(
            _ fields: String?,
            _ others: String,
            _ isServed: Bool,
            _ defaults: EtcdCluster?
        ) throws -> Decoded<EtcdCluster> {
            let store = #""store": {"s3": {"bucket": "etcd", "region": "us-east-1"}}"#
            let backup: String = fields.map { $0.isEmpty ? store : "\(store), \($0)" } ?? ""
            let json = """
                {"apiVersion": "\(EtcdCluster.apiVersion)", "kind": "EtcdCluster",
                 "metadata": {"name": "orders"}, "spec": {\(others) "backup": {\(backup)}}}
                """
            let tree = try JSON.decode(FieldTree.self, from: Array(json.utf8))
            return isServed
                ? EtcdCluster.decode(served: tree, defaults: defaults)
                : EtcdCluster.decode(tree, defaults: defaults)
        }
    }

    private static let off = #""schedule": "", "continuous": {"enabled": false}"#
    private static let external = #""external": {"endpoints": ["http://127.0.0.1:2379"]},"#

    @Test(arguments: [true, false])
    func `a store turns on both kinds of backup, unless the spec says otherwise`(isServed: Bool)
        throws
    {
        for others in ["", Self.external] {
            var cluster = try Cluster("", isServed: isServed, others: others)
            #expect(cluster.backups == "@hourly true 48" && cluster.advice == nil)
            try cluster.accept(Self.off)
            #expect(cluster.backups == "none false 48" && cluster.advice == nil)
            try cluster.accept("")
            #expect(cluster.backups == "@hourly true 48")
        }
    }

    @Test(arguments: [
        (#""retention": {"window": "10d"}"#, 240), (#""retention": {"window": "30d"}"#, 720),
        (#""retention": {"policy": "Window"}"#, 720), (#""retention": {"window": "2h"}"#, 24),
        (#""retention": {"keepLast": 100}"#, 48),
        (#""retention": {"window": "10d"}, "continuous": {"window": "3d"}"#, 72),
    ])
    func `the log's window follows a retention window that the user chose`(
        fields: String,
        hours: Int
    ) throws {
        #expect(try Cluster(fields, isServed: false).backups == "@hourly true \(hours)")
    }

    @Test(arguments: [true, false])
    func `a cluster of 0.5.0 gets the default backups with its first store`(isServed: Bool) throws {
        var cluster = try Cluster(nil, isServed: isServed)
        try cluster.makeOld()
        try cluster.accept(nil)
        #expect(cluster.backups == "none false 0" && cluster.advice == nil)
        try cluster.accept("")
        #expect(cluster.backups == "@hourly true 48")
    }

    @Test(arguments: [true, false])
    func `a cluster of 0.5.0 with manual backups stays so, even after a time without its store`(
        isServed: Bool
    ) throws {
        var cluster = try Cluster(Self.off, isServed: isServed)
        try cluster.makeOld()
        try cluster.accept(nil)
        try cluster.accept("")
        #expect(cluster.backups == "none false 0")
        let advice = try #require(cluster.advice)
        #expect(advice.contains(#"`schedule: "@hourly"` and `continuous: {enabled: true}`"#))
        try cluster.accept(#""objectives": {"rpo": "30d"}"#)
        #expect(cluster.advice == nil)
    }

    @Test(arguments: [true, false])
    func `a cluster of 0.5.0 keeps the backups that its spec no longer states`(isServed: Bool)
        throws
    {
        var cluster = try Cluster(#""schedule": "@daily""#, isServed: isServed)
        try cluster.makeOld()
        try cluster.accept("")
        #expect(cluster.backups == "@daily true 0" && cluster.advice == nil)
    }

    @Test(arguments: [true, false])
    func `values that an old CRD may have filled in are obeyed, with a warning`(isServed: Bool)
        throws
    {
        var cluster = try Cluster(nil, isServed: isServed)
        try cluster.makeOld()
        try cluster.accept(Self.off)
        #expect(cluster.backups == "none false 48")
        #expect((cluster.advice != nil) == isServed)
    }

    @Test(arguments: ["orders", "other"])
    func `a standby takes its source's default backups only under the same name`(source: String)
        throws
    {
        let standby = "\"standby\": {\"cluster\": \"\(source)\"},"
        var cluster = try Cluster("", isServed: false, others: standby)
        cluster.record.activity = .rebuilding(.standby(nil))
        var past = InheritedMetadata()
        past.defaults = .current
        past.defaults?.keepBackups(of: ClusterSpec.Backup())
        cluster.record.apply([.inheritance(past)])
        try cluster.accept("")
        #expect(cluster.backups == (source == "orders" ? "none false 0" : "@hourly true 48"))
    }

    @Test(arguments: [
        ("other", false, "none false 48"), ("prod/orders", false, "none false 48"),
        ("default/orders", false, "@hourly true 48"), ("other", true, "@hourly true 48"),
    ])
    func `a clone takes no backups, unless it turns out to continue its own`(
        source: String,
        hasRun: Bool,
        expected: String
    ) throws {
        let restore = """
            "restore": {"id": "copy", "from": {"cluster": "\(source)", "backup": "latest"}},
            """
        var cluster = try Cluster("", isServed: false, others: restore)
        let spec = cluster.record.accepted.spec
        let now = Instant(monotonic: .zero, wall: Timestamp(seconds: 1))
        var seen = Observation(name: cluster.record.cluster, spec: spec, now: now)
        seen.record = .read(cluster.record)
        var prepared = PreparedRestore(try #require(spec.restore), tried: now.wall)
        if hasRun { prepared.past = InheritedMetadata(restores: ["copy"]) }
        seen.prepared = prepared
        let facts = Fact.unrecorded(in: cluster.record, seen)
        cluster.record.apply(facts)
        try cluster.accept("")
        #expect(cluster.backups == expected)
        try cluster.accept(#""schedule": "@daily", "continuous": {"enabled": true}"#)
        #expect(cluster.backups == "@daily true 48")
    }
}
