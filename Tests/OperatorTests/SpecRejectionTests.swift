import ClusterAPI
import ClusterModel
import DiskIO
import MachineOperator
import ProcessesAndFiles
import StorageDoubles
import Testing

@Suite struct SpecRejectionTests {
    private let disk = MemoryDisk()
    private let orders = ClusterName(name: "orders")

    private func spec(_ fields: String) -> String {
        """
        apiVersion: etcd-operator.dev/v1alpha1
        kind: EtcdCluster
        metadata: { name: orders }
        spec: { \(fields) }
        """
    }

    /// Writes the files and lets the catalog read them.
    private func read(
        _ files: [String: String],
        after earlier: SpecCatalog = SpecCatalog()
    ) throws -> SpecCatalog {
        try disk.createDirectory("/s")
        var readings: [String: SpecCatalog.FileReadResult] = [:]
        for (path, text) in files {
            try disk.replace(path, with: Array(text.utf8))
            readings[path] = .content(Array(text.utf8), age: .seconds(9))
        }
        var catalog = earlier
        let folders = ["/s": FileIdentity(device: 1, inode: 1)]
        for _ in 0..<2 { catalog.look(readings, in: folders, unreadable: [:], at: .seconds(100)) }
        return catalog
    }

    @Test func `a new spec file's rejection is persisted and emits one event across restarts`()
        throws
    {
        let state = try StateDirectory(creating: "/state", on: disk)
        let catalog = try read(["/s/a.yaml": spec("replica: 1"), "/s/b.yaml": "kind: [broken"])
        for _ in 0..<2 {
            var log = RejectionLog(state)
            try log.update(catalog.rejections, at: Timestamp(seconds: 1))
            try log.update(catalog.rejections, at: Timestamp(seconds: 2))
        }
        let found = state.rejections(in: nil)
        #expect(found.map(\.file) == ["/s/a.yaml", "/s/b.yaml"])
        #expect(found.map(\.cluster) == [orders, nil])
        let events = try state.specEvents()
        #expect(events.map(\.cluster) == ["default/orders", ""])
        #expect(events.map(\.reason) == ["SpecRejected", "SpecRejected"])
    }

    @Test func `a file that no longer parses is attributed to the cluster it declared`() throws {
        let accepted = try read(["/s/a.yaml": spec("replicas: 1")])
        #expect(accepted.rejections.isEmpty)
        let broken = try read(["/s/a.yaml": "kind: [broken"], after: accepted)
        #expect(broken.rejections.map(\.cluster) == [orders])
        #expect(broken.rejections.map(\.isInClusterStatus) == [true])
    }

    @Test func `a spec rejection clears once the file is fixed, even before the operator reads it`()
        throws
    {
        let state = try StateDirectory(creating: "/state", on: disk)
        let catalog = try read(["/s/a.yaml": spec("replica: 1")])
        let specs = WatchedSpecs(paths: [], catalog: catalog)
        let report = OperatorReport(unsaved: [], rejections: catalog.rejections, specs: specs)
        try disk.replace("/s/a.yaml", with: Array(spec("replicsa: 1").utf8))
        #expect(state.rejections(in: report).first?.message.contains("replicsa") == true)
        try disk.replace("/s/a.yaml", with: Array(spec("replicas: 1").utf8))
        #expect(state.rejections(in: report).isEmpty)
    }

    @Test func `two files that declare one cluster are rejected until one is removed`() throws {
        let state = try StateDirectory(creating: "/state", on: disk)
        let text = spec("replicas: 1")
        let catalog = try read(["/s/a.yaml": text, "/s/b.yaml": text])
        let specs = WatchedSpecs(paths: [], catalog: catalog)
        let report = OperatorReport(unsaved: [], rejections: catalog.rejections, specs: specs)
        #expect(state.rejections(in: report).map(\.file) == ["/s/a.yaml", "/s/b.yaml"])
        try disk.remove("/s/b.yaml")
        #expect(state.rejections(in: report).isEmpty)
    }
}
