import ClusterAPI
import TestKit
import Testing

@Suite struct SchemaTests {
    private let schema = EtcdCluster.schema

    @Test func `every schema field has a description, and its parent object is in the schema`() {
        for field in schema.fields {
            #expect(schema.group(field.path.parent) != nil, "\(field.path)")
            #expect(field.summary.hasSuffix("."), "\(field.path)")
            #expect(!field.summary.isEmpty)
        }
    }

    @Test func `no field path appears twice among the schema's supported and unsupported fields`() {
        let paths = schema.paths + schema.refusals.map(\.path)
        #expect(Set(paths).count == paths.count)
    }

    @Test func `rule 38: every default is written in the schema`() {
        let defaults = schema.fields.compactMap { field in
            field.defaultText.map { "\(field.path)=\($0)" }
        }
        #expect(
            defaults == [
                "metadata.namespace=default", "spec.replicas=3", "spec.engine.type=embedded",
                "spec.storage.quota=8Gi",
                "spec.settings.heartbeatInterval=100ms", "spec.settings.electionTimeout=1s",
                "spec.settings.snapshotCount=10000", "spec.settings.maxRequestBytes=1.5Mi",
                "spec.settings.autoCompaction.mode=Disabled",
                "spec.settings.autoCompaction.retention=1h",
                "spec.settings.autoCompaction.revisions=10000", "spec.network.address=127.0.0.1",
                "spec.network.basePort=0", "spec.healing.unhealthyAfter=1m",
                "spec.healing.replaceAfter=5m", "spec.healing.learnerTimeout=10m",
                "spec.healing.leases=Revoke",
                "spec.healing.quorumLoss.policy=Automatic", "spec.healing.quorumLoss.after=2m",
                "spec.healing.dataLoss.policy=Automatic", "spec.healing.dataLoss.after=2m",
                "spec.maintenance.defragment.freeSpaceAbove=200Mi",
                "spec.maintenance.defragment.ratioAbove=0.45", "spec.maintenance.hashCheck=10m",
                "spec.upgrade.backupFirst=Required", "spec.paused=false",
                "spec.deletionPolicy=Retain", "spec.backup.timeZone=UTC",
                "spec.backup.retention.policy=Exponential", "spec.backup.retention.keepLast=7",
                "spec.backup.retention.window=30d", "spec.backup.objectives.rpo=0s",
                "spec.backup.objectives.rto=0s",
                "spec.backup.continuous.flushInterval=10s",
                "spec.backup.continuous.flushSize=8Mi",
            ]
        )
    }

    @Test func `every spec field declares how an edit of it is applied to a running cluster`() {
        for field in schema.fields {
            #expect(schema.convergence(of: field.path) != nil, "\(field.path)")
        }
        let paths = Set(schema.fields.map(\.path.description))
        #expect(Set(schema.convergences.keys) == paths)
    }

    @Test func `the schema lists the child fields of a given field path`() {
        #expect(schema.names(below: FieldPath()) == ["metadata", "spec"])
        #expect(
            schema.names(below: FieldPath(parsing: "spec.engine")) == ["type", "embedded", "etcd"]
        )
    }

    @Test func `a field path quotes a key that contains dots`() {
        let path = FieldPath(parsing: "metadata.labels").appending("example.com/team")
        #expect(path.description == "metadata.labels[\"example.com/team\"]")
        #expect(FieldPath(parsing: "spec.engine.type").description == "spec.engine.type")
    }
}
