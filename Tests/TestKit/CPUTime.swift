/// The CPU time that this thread spends in `body`. It guards against a quadratic algorithm and,
/// unlike elapsed time, does not grow on a busy machine.
package func cpuTime(_ body: () -> Void) -> Duration {
    let start = Fuzz.threadSeconds()
    body()
    return .seconds(Fuzz.threadSeconds() - start)
}
