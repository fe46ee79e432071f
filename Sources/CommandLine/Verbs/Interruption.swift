import Dispatch
import Libc
import Synchronization

/// Catches termination signals so that they can be awaited.
///
/// Only the first signal is caught; a second one terminates the process immediately. SIGHUP never
/// does, because a closing terminal can send it twice.
package struct Interruption: Sendable {
    private let signals: AsyncStream<Int32>
    private let arrival = SignalFlag()

    private final class SignalFlag: Sendable {
        let isSet = Atomic(false)
    }

    /// From now on, SIGINT, SIGTERM and SIGHUP no longer kill the process. A signal that was
    /// ignored at startup, as SIGHUP is under `nohup`, stays ignored.
    package init() {
        let (signals, continuation) = AsyncStream.makeStream(
            of: Int32.self,
            bufferingPolicy: .bufferingOldest(1)
        )
        self.signals = signals
        let numbers = [SIGINT, SIGTERM, SIGHUP].filter { !Interruption.ignore($0) }
        // A serial queue gets a thread even if this one is the global pool's last.
        let queue = DispatchQueue(label: "signals")
        for number in numbers {
            let source = DispatchSource.makeSignalSource(signal: number, queue: queue)
            source.setEventHandler { [arrival] in
                arrival.isSet.store(true, ordering: .relaxed)
                for number in numbers where number != SIGHUP { _ = signal(number, SIG_DFL) }
                continuation.yield(number)
                // The handler keeps its source alive, for as long as the program runs.
                withExtendedLifetime(source) {}
            }
            // Dispatch registers the source on another thread, and a signal before then is lost.
            let registered = DispatchSemaphore(value: 0)
            source.setRegistrationHandler { registered.signal() }
            source.resume()
            registered.wait()
        }
    }

    /// Returns when the first signal has come, or when the task is cancelled.
    package func first() async {
        for await _ in signals { return }
    }

    /// Waits for a signal, but no longer than this. Unlike a canceled `first`, it can be repeated.
    func comes(within time: Duration) async -> Bool {
        let end = ContinuousClock.now + time
        while !arrival.isSet.load(ordering: .relaxed) {
            guard .now < end else { return false }
            // Treat cancellation as an interruption.
            guard (try? await Task.sleep(for: .milliseconds(50))) != nil else { break }
        }
        return true
    }

    /// Ignores a signal, which Dispatch still sees. Returns whether it was ignored before.
    private static func ignore(_ number: Int32) -> Bool {
        unsafe unsafeBitCast(signal(number, SIG_IGN), to: Int.self) == 1
    }
}
