#if canImport(Glibc)
import Glibc
#endif

/// How the fuzz tests run: a case for each of two fixed seeds. `.ci/nightly fuzz` gives them fresh
/// ones. These commands need `ALL_TESTS=1`.
///
///     swift test --filter FuzzTests                   a few seconds for all of them
///     FUZZ_SECONDS=60 swift test --filter FuzzTests   a minute for each case
///     SEED=123 swift test --filter WALFuzzTests       replays the case of that seed
package enum Fuzz {
    package static let seeds = Seed.batch(2)

    /// Calls `body` `rounds` times, or until `FUZZ_SECONDS` have passed if that is set. All its
    /// randomness comes from the seed.
    package static func run(
        _ seed: Seed,
        rounds: Int,
        _ body: (inout Generator) throws -> Void
    ) rethrows {
        var generator = seed.generator()
        let end = deadline
        var round = 0
        while round < rounds || (end != nil && seconds(of: CLOCK_MONOTONIC) < end ?? 0) {
            try body(&generator)
            round += 1
        }
    }

    /// Like `run`, for an asynchronous body.
    package static func run(
        _ seed: Seed,
        rounds: Int,
        _ body: (inout Generator) async throws -> Void
    ) async rethrows {
        var generator = seed.generator()
        let end = deadline
        var round = 0
        while round < rounds || (end != nil && seconds(of: CLOCK_MONOTONIC) < end ?? 0) {
            try await body(&generator)
            round += 1
        }
    }

    /// This thread's CPU time in seconds. Time limits use it so that a busy machine fails no test.
    package static func threadSeconds() -> Double {
        seconds(of: CLOCK_THREAD_CPUTIME_ID)
    }

    private static func seconds(of clock: clockid_t) -> Double {
        var time = timespec()
        unsafe clock_gettime(clock, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    /// Bytes of memory that the process holds now (resident set).
    package static func residentBytes() throws -> Int {
        let fields = String(decoding: try readFile("/proc/self/statm"), as: UTF8.self)
            .split(separator: " ")
        return (fields.count > 1 ? Int(fields[1]) ?? 0 : 0) * Int(getpagesize())
    }

    private static var deadline: Double? {
        environment("FUZZ_SECONDS").flatMap(Double.init).map { seconds(of: CLOCK_MONOTONIC) + $0 }
    }
}
