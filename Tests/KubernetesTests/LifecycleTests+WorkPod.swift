import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Synchronization
import Testing

extension LifecycleTests {
    private var firstWorkClaim: Object? { server.all(.claims).first { $0.name == "db-work-u1-1" } }

    @Test
    func
        `many consecutive spec.workPod edits each reach the backup work Pod without delay`()
        async
    {
        var record = recordWithStore()
        let runtime = makeRuntime(makeRecords())
        for edit in 1...8 {
            record.accepted.metadata.generation += 1
            record.accepted.spec.workPod.priorityClassName = "class-\(edit)"
            for _ in 0..<2 { await runtime.maintain(record) }
            #expect(pod("db-work")?["spec", "priorityClassName"].stringValue == "class-\(edit)")
        }
    }

    @Test
    func `the backup work Pod's discarded PVC becomes due for deletion only once no Pod mounts it`()
        async throws
    {
        var record = recordWithStore()
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        var unbound = try #require(firstWorkClaim)
        unbound["status", "phase"] = "Pending"
        server.put(.claims, unbound)
        record.accepted.spec.storage.storageClassName = "fast"
        await runtime.maintain(record)
        advance(seconds: 86_400)
        let mounted = await runtime.volumes.reader.expiredTrash(of: record)
        #expect(mounted.isEmpty)
        await runtime.maintain(record)
        await runtime.maintain(record)
        #expect(pod("db-work") != nil)
        let expired = await runtime.volumes.reader.expiredTrash(of: record)
        let paths: [String] = expired.map { $0.path }
        #expect(paths == ["PVC db-work-u1-1"])
        #expect(expired.first?.isWorkVolume == true)
        try await runtime.volumes.storage.purge("PVC db-work-u1-1")
        #expect(firstWorkClaim == nil)
        await #expect(throws: OperatorError.self) {
            try await runtime.volumes.storage.purge("PVC db-work-u1-2")
        }
    }

    @Test
    func `the backup work Pod's discarded PVC does not expire if it may hold a pre-restore backup`()
        async throws
    {
        let record = recordWithStore()
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        // Its node is gone, and its agent has never reported to this operator.
        var lost = try #require(pod("db-work"))
        lost["spec", "nodeName"] = "gone"
        server.put(.pods, lost)
        try await runtime.refresh()
        advance(seconds: 300)
        for _ in 0..<3 { await runtime.maintain(record) }
        #expect(firstWorkClaim?.labels["etcd-operator.dev/trash"] == "true")
        advance(seconds: 86_400)
        let expired = await runtime.volumes.reader.expiredTrash(of: record)
        #expect(expired.isEmpty)
    }

    /// Gives the work Pod a creation time, and starts its container or not.
    private func admitWorkPod(isRunning: Bool) throws {
        var admitted = try #require(pod("db-work"))
        let now = Timestamp(seconds: server.seconds)
        admitted["metadata", "creationTimestamp"] = .string(now.description)
        var container: Object = ["name": "member"]
        if isRunning { container["state", "running", "startedAt"] = .string(now.description) }
        admitted["status", "containerStatuses"] = [container]
        server.put(.pods, admitted)
    }

    /// The work Pod's label `edit`, after time for replacing the Pod.
    private func workEdit(_ runtime: PodRuntime, _ record: ClusterRecord) async throws -> String {
        advance(seconds: 120)
        await runtime.maintain(record)
        await runtime.maintain(record)
        return try #require(pod("db-work")).labels["edit"] ?? "none"
    }

    @Test
    func `a running backup work Pod gets changed Pod settings only after the members have them`()
        async throws
    {
        var record = recordWithStore()
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        try admitWorkPod(isRunning: true)
        let running = pod("db-work")
        record.accepted.spec.pod.labels = ["edit": "1"]
        #expect(try await workEdit(runtime, record) == "none")
        #expect(pod("db-work") == running)
        record.applied = record.accepted
        #expect(try await workEdit(runtime, record) == "1")
    }

    @Test
    func
        `a backup work Pod that cannot start is retried with the old and the new settings in turn`()
        async throws
    {
        var record = recordWithStore()
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        record.accepted.spec.pod.labels = ["edit": "1"]
        for expected in ["1", "none", "1"] {
            try admitWorkPod(isRunning: false)
            #expect(try await workEdit(runtime, record) == expected)
        }
        try admitWorkPod(isRunning: true)
        let running = pod("db-work")
        #expect(try await workEdit(makeRuntime(makeRecords()), record) == "1")
        #expect(pod("db-work") == running)
        // A later edit has not been shown to work yet.
        record.accepted.spec.pod.labels = ["edit": "2"]
        #expect(try await workEdit(runtime, record) == "none")
    }

    @Test(arguments: [("old", "new"), ("new", "old")])
    func `a refused backup work Pod gets the other settings`(missing: String, expected: String)
        async
    {
        var record = recordWithStore()
        record.applied.spec.pod.serviceAccountName = "old"
        record.accepted.spec.pod.serviceAccountName = "new"
        server.state.withLock { $0.missingAccount = missing }
        let runtime = makeRuntime(makeRecords())
        for _ in 0..<3 { await runtime.maintain(record) }
        #expect(pod("db-work")?["spec", "serviceAccountName"].stringValue == expected)
    }

    @Test func `the backup work Pod is not replaced while it holds a deleted store PVC`()
        async throws
    {
        var record = try record(#""backup": {"store": {"pvc": {"claimName": "backups"}}}"#)
        var store: Object = ["metadata": ["name": "backups"], "spec": ["volumeName": "pv-1"]]
        server.put(.claims, store)
        let runtime = makeRuntime(makeRecords())
        await runtime.maintain(record)
        var running = try #require(pod("db-work"))
        running["spec", "nodeName"] = "a"
        server.put(.pods, running)
        store["metadata", "deletionTimestamp"] = "2027-01-01T00:00:00Z"
        server.put(.claims, store)
        record.accepted.spec.workPod.priorityClassName = "high"
        for _ in 0..<3 { await runtime.maintain(record) }
        #expect(pod("db-work") == running)
        let events = server.all(.events).compactMap {
            $0["note"].stringValue ?? $0["message"].stringValue
        }
        #expect(events.count { $0.contains("kubectl patch pv pv-1") } == 1, "\(events)")
    }
}
