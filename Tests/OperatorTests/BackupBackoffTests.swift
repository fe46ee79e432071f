import ClusterModel
import Controller
import Synchronization
import TestKit
import Testing

/// Each job runs until the test lets it fail.
private final class HeldJobs: BackupWork {
    let started = Atomic(0)
    let failures = Atomic(0)

    func run(_ job: BackgroundJob) async throws(OperatorError) {
        let number = started.add(1, ordering: .relaxed).newValue
        try? await eventually("job \(number) may fail", within: .seconds(60)) {
            failures.load(ordering: .relaxed) >= number
        }
        throw OperatorError(.store, "no such bucket")
    }

    func cancelFetch() async {}
    func dropFetchedSnapshot() async throws(OperatorError) {}
}

@Suite struct BackupBackoffTests {
    @Test(.timeLimit(.minutes(1)))
    func `a backup job that fails under the old spec does not delay a job for the new one`()
        async throws
    {
        let jobs = HeldJobs()
        defer { jobs.failures.store(.max, ordering: .relaxed) }
        let shop = try Workshop(backupWork: jobs)
        func declare(store: String) {
            shop.declare(
                "external: { endpoints: ['http://127.0.0.1:1'] }, "
                    + "backup: { store: { file: { path: \(store) } }, "
                    + "schedule: '', continuous: { enabled: false } }"
            )
        }
        func reconcile(untilJobs count: Int) async throws {
            try await eventually("job \(count) starts") {
                if jobs.started.load(ordering: .relaxed) < count {
                    _ = await shop.worker.reconcile()
                }
                return jobs.started.load(ordering: .relaxed) >= count
            }
            let started = jobs.started.load(ordering: .relaxed)
            #expect(started == count)
        }
        declare(store: "/wrong")
        try await reconcile(untilJobs: 1)
        declare(store: "/right")
        _ = await shop.worker.reconcile()
        jobs.failures.store(1, ordering: .relaxed)
        try await reconcile(untilJobs: 2)
    }
}
