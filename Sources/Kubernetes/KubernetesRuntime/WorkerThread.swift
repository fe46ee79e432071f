import Dispatch

/// One of the few threads that the workers of all clusters share. On Kubernetes no worker blocks.
///
/// They stay off Swift's global executor, where a backlog would delay the renewal of the Lease.
final class WorkerThread: TaskExecutor {
    private let queue = DispatchQueue(label: "workers")

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        queue.async { [self] in
            unsafe job.runSynchronously(on: asUnownedTaskExecutor())
        }
    }
}
