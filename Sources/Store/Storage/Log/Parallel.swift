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
