import Foundation
import TestKit
import Testing

/// A rare situation, with options and a seed that reach it.
struct PinnedSeed: Decodable, CustomTestStringConvertible {
    let name: String
    let world: String
    /// The coverage counter of the situation.
    let counter: String
    let seed: UInt64
    let options: String

    var testDescription: String { "\(name) (\(world))" }

    static func load() throws -> [PinnedSeed] { try decode("pinned-seeds.json") }
}

/// A violation that is not fixed.
struct KnownViolation: Decodable, CustomTestStringConvertible {
    let name: String
    let world: String
    let seed: UInt64
    /// Nil in the worlds without an operator.
    let options: String?
    let checker: String
    /// A part of the checker's message.
    let text: String

    var testDescription: String { "\(name) (\(world))" }

    static func load() throws -> [KnownViolation] { try decode("known-violations.json") }
}

private func decode<Entry: Decodable>(_ file: String) throws -> [Entry] {
    let bytes = try readFile("\(repositoryRoot())/Tests/SimulatorTests/Testdata/\(file)")
    return try JSONDecoder().decode([Entry].self, from: Data(bytes))
}

@Suite(.serialized) struct PinnedSeedTests {
    /// A change of the operator can shift the course of a seed. The next seeds are then tried, with
    /// the same options.
    private static let attempts = 20

    @Test(arguments: try PinnedSeed.load())
    func `a simulation reaches a rare situation without a violation`(pin: PinnedSeed) async throws {
        let run = try await Self.search(pin.world, pin.seed, pin.options, for: pin.counter)
        for violation in run.summary.violations {
            Issue.record("\(violation.checker): \(violation.text)\nreplay: \(violation.replay)")
        }
        let reached: Int = run.summary.occasions[pin.counter] ?? 0
        #expect(reached > 0, "\(run.summary.seeds) seeds missed \(pin.counter); pin another")
        #expect(run.status == 0, "\(run.errors)")
    }

    @Test func `a search for a situation that its options rule out fails`() async throws {
        let options = "duration=1000 replicas=1"
        let run = try await Self.search("kubernetes", 1, options, for: "imageLostInRecovery")
        #expect(run.status == 1)
        #expect(run.summary.seeds == Self.attempts && run.summary.violations.isEmpty)
        #expect(run.errors.contains("no seed reaches imageLostInRecovery"))
    }

    @Test(arguments: try KnownViolation.load())
    func `a known violation is found again`(known: KnownViolation) async throws {
        var arguments = ["--world", known.world, "--first", "\(known.seed)", "--no-shrink"]
        arguments += ["--seeds", "\(Self.attempts)"]
        if let options = known.options { arguments += ["--options", options] }
        let violations = try await SimulateProgram.run(arguments).summary.violations
        for other in violations
        where other.checker != known.checker || !other.text.contains(known.text) {
            Issue.record("\(other.checker): \(other.text)\nreplay: \(other.replay)")
        }
        withKnownIssue("if it is fixed, remove it from known-violations.json") {
            #expect(violations.isEmpty)
        }
    }

    private static func search(
        _ world: String,
        _ seed: UInt64,
        _ options: String,
        for counter: String
    ) async throws -> SimulateProgram {
        try await SimulateProgram.run([
            "--world", world, "--first", "\(seed)", "--seeds", "\(attempts)", "--options", options,
            "--until", counter, "--no-shrink",
        ])
    }
}
