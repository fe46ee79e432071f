import Dispatch

/// Where tasks run that may block: a disk that hangs holds up whoever looks at it, and nobody else.
/// Swift's own threads are as few as the machine has processors.
package final class OwnThread: TaskExecutor {
    /// It gets a thread when there is something to do, however many others are blocked.
    private let queue = DispatchQueue(label: "etcd-operator")

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        queue.async { [self] in
            unsafe job.runSynchronously(on: asUnownedTaskExecutor())
        }
    }

    /// Does something there, together with its child tasks.
    package static func run(_ body: @Sendable () async -> Void) async {
        let thread = OwnThread()
        await withTaskExecutorPreference(thread) { await body() }
    }
}
