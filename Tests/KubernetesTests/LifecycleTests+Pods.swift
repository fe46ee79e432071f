import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Synchronization
import Testing

extension LifecycleTests {
    func pod(_ name: String) -> Object? { server.all(.pods).first { $0.name == name } }

    func advance(seconds: Int64) { server.state.withLock { $0.seconds += seconds } }

    /// A running cluster with a backup store.
    func recordWithStore() -> ClusterRecord {
        var record = newRecord()
        var pvc = ClusterSpec.Backup.PVC()
        pvc.claimName = "backups"
        record.accepted.spec.backup.store.pvc = pvc
        record.activity = .serving
        server.put(.claims, ["metadata": ["name": "backups"]])
        return record
    }

    @Test(arguments: ["db-0", "db-work"])
    func `a Pod that keeps failing is recreated with a growing backoff`(name: String) async throws {
        let record = recordWithStore()
        let runtime = makeRuntime(makeRecords())
        let delays: [Int64] = [0, 10, 20, 40, 80, 120, 120, 0]
        for (number, delay) in delays.enumerated() {
            await runtime.maintain(record)
            // The last Pod has run for ten minutes.
            if number == delays.count - 1 { advance(seconds: 600) }
            var failed = try #require(pod(name))
            failed["metadata", "uid"] = .string("pod-\(number)")
            failed["status"] = ["phase": "Failed", "message": "the node is low on disk"]
            server.put(.pods, failed)
            await runtime.maintain(record)
            if delay > 0 {
                advance(seconds: delay - 1)
                await runtime.maintain(record)
                try await runtime.refresh()
                let state = await runtime.volumes.reader.state(of: "db-0", in: record)
                let work = await WorkPodBackups(runtime).absence()
                let message: String = name == "db-0" ? "\(state)" : (work?.message ?? "")
                #expect(message.contains("keeps failing (“the node is low on disk”)"))
                advance(seconds: 1)
                await runtime.maintain(record)
            }
            #expect(pod(name) == nil)
        }
    }
}
