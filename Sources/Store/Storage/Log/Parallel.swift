/// Runs two blocking jobs at once, the first on a thread of its own, and waits for both. If both
/// fail, it throws the error of the first.
package func inParallel<First: Sendable, Second, Failure: Error>(
    _ first: @escaping @Sendable () -> Result<First, Failure>,
    _ second: () throws(Failure) -> Second
) throws(Failure) -> (First, Second) {
    let outcome = Monitor<Result<First, Failure>?>(nil)
    let thread = SystemThread(name: "parallel") {
        let result = first()
        outcome.withLock { $0 = result }
    }
    let own = Result(catching: second)
    thread.join()
    guard let other = outcome.withLock({ $0 }) else { fatalError("the thread left no result") }
    return (try other.get(), try own.get())
}

/// Runs jobs one after the other on another thread, while the caller prepares the next. After a
/// job has failed, no other runs, and every call throws its error.
package final class BackgroundWork<Failure: Error>: Sendable {
    private let name: String
    private let running = Monitor<SystemThread?>(nil)
    private let failure = Monitor<Failure?>(nil)

    package init(named name: String) {
        self.name = name
    }

    deinit { join() }

    /// Waits for the previous job first. A job must not refer to this object.
    package func start(_ job: @escaping @Sendable () -> Result<Void, Failure>) throws(Failure) {
        try wait()
        let thread = SystemThread(name: name) { [failure] in
            if case .failure(let error) = job() { failure.withLock { $0 = error } }
        }
        running.withLock { $0 = thread }
    }

    /// Waits until all jobs have succeeded.
    package func wait() throws(Failure) {
        join()
        if let error = failure.withLock({ $0 }) { throw error }
    }

    /// Waits until no job is running.
    package func join() {
        running.withLock { $0.take()?.join() }
    }
}
