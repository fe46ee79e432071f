import Dispatch

/// A task executor for work that may block, so that a hung disk stalls only the task that uses it.
/// Swift's cooperative pool has only one thread for each processor.
package final class BlockingTaskExecutor: TaskExecutor {
    /// Gets a thread whenever it has work, however many other queues are blocked.
    private let queue = DispatchQueue(label: "etcd-operator")

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        queue.async { [self] in
            unsafe job.runSynchronously(on: asUnownedTaskExecutor())
        }
    }

    /// Runs `body` and its child tasks on a new executor of this kind.
    package static func run(_ body: @Sendable () async -> Void) async {
        let thread = BlockingTaskExecutor()
        await withTaskExecutorPreference(thread) { await body() }
    }
}
