import ClusterAPI
import TestKit
import Testing
import YAML

@Suite struct SampleTests {
    private static let folder = repositoryRoot() + "/Manifests/samples"

    private func documents(in name: String) throws -> [Node] {
        let text = String(decoding: try readFile("\(Self.folder)/\(name)"), as: UTF8.self)
        return try Node.parse(text).filter { !$0.isNull }
    }

    private func sample(_ name: String) throws -> EtcdCluster {
        let nodes = try documents(in: name)
        let document = try #require(nodes.first)
        let decoded = EtcdCluster.decode(document.tree)
        return try #require(decoded.resource)
    }

    @Test(arguments: fileNames(in: folder).sorted())
    func `every sample manifest is accepted without a warning`(name: String) throws {
        let nodes = try documents(in: name)
        #expect(!nodes.isEmpty)
        for document in nodes {
            let decoded = EtcdCluster.decode(document.tree)
            #expect(decoded.problems.isEmpty, "\(decoded.problems)")
            #expect(decoded.resource != nil)
        }
    }

    @Test(arguments: ["azure-backup", "external", "gcs-backup", "s3-backup", "standby"])
    func `every Kubernetes backup sample is accepted on Kubernetes without a warning`(name: String)
        throws
    {
        let nodes = try documents(in: "../kubernetes/samples/\(name).yaml")
        let decoded = EtcdCluster.decode(try #require(nodes.first).tree)
        #expect(decoded.problems.isEmpty, "\(decoded.problems)")
        #expect(decoded.resource?.problems(on: .kubernetes).isEmpty == true)
    }

    @Test func `samples have distinct names and port blocks`() throws {
        let clusters = try fileNames(in: Self.folder).map { try sample($0) }
        let names = Set(clusters.map { $0.metadata.name })
        #expect(names.count == clusters.count)
        let ports: [Int] = clusters.map { $0.spec.network.basePort }
        let fixed = ports.filter { $0 != 0 }.sorted()
        // Automatic blocks start at 23790; leave the first ten to clusters without a basePort.
        #expect(fixed.allSatisfy { $0 >= 23_990 }, "\(fixed)")
        for (lower, upper) in zip(fixed, fixed.dropFirst()) {
            let distance = upper - lower
            #expect(distance >= 20, "\(lower) and \(upper)")
        }
    }

    @Test func `the quickstart is called quickstart and has three members`() throws {
        let cluster = try sample("quickstart.yaml")
        #expect(cluster.metadata.name == "quickstart")
        #expect(cluster.spec.replicas == 3)
    }

    @Test func `the tuned sample overrides settings and schedules defragmentation`() throws {
        let spec = try sample("tuned.yaml").spec
        #expect(spec.replicas == 5)
        #expect(spec.settings != ClusterSpec.Settings())
        #expect(spec.maintenance.defragment.schedule != nil)
    }

    @Test func `the scheduled backup sample schedules backups and restore drills`() throws {
        let backup = try sample("scheduled-backup.yaml").spec.backup
        #expect(backup.schedule != nil)
        #expect(backup.drillSchedule != nil)
        #expect(backup.store.folder != nil)
        #expect(backup.retention.policy == .keepLast)
    }

    @Test func `the continuous backup sample's flush interval is less than half its RPO`() throws {
        let backup = try sample("continuous-backup.yaml").spec.backup
        let twoFlushes: Duration = backup.continuous.flushInterval * 2
        #expect(backup.continuous.isEnabled)
        #expect(backup.objectives.rpo > twoFlushes)
        #expect(backup.retention.policy == .window)
    }

    @Test func `the S3 sample schedules encrypted backups to a bucket`() throws {
        let backup = try sample("s3-backup.yaml").spec.backup
        #expect(backup.schedule != nil)
        #expect(backup.store.s3?.bucket == "etcd-backups")
        #expect(backup.keyFile != nil)
    }

    @Test func `the restore sample reads the scheduled backup sample's latest backup`() throws {
        let source = try sample("scheduled-backup.yaml")
        let spec = try sample("restore.yaml").spec
        #expect(spec.restore?.backup == "latest")
        #expect(spec.restore?.cluster == source.metadata.name)
        #expect(spec.backup.store == source.spec.backup.store)
    }

    @Test func `the real-etcd.yaml sample selects the upstream etcd binary`() throws {
        let spec = try sample("real-etcd.yaml").spec
        let expected = ClusterSpec.Engine.etcd(version: nil, binary: "/usr/bin/etcd")
        #expect(spec.engine == expected)
    }

    /// Running the sample unedited must not take over the machine's own etcd.
    @Test
    func `the sample for adopting an existing cluster does not point at etcd's default port`()
        throws
    {
        let spec = try sample("adopt.yaml").spec
        let endpoint = try #require(spec.adopt)
        #expect(!endpoint.hasSuffix(":2379"))
    }
}
