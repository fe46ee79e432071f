import Foundation
import SimulationKit
import TestKit
import Testing

/// The `simulate` binary. It runs seeds in separate processes, so that a broken invariant is
/// reported instead of ending the tests.
struct SimulateProgram {
    struct Summary: Decodable {
        struct Violation: Decodable {
            let seed: UInt64
            let checker: String
            let text: String
            let replay: String
            let options: String?
        }
        let seeds: Int
        let virtualHours: Double
        let faults: [String: Int]
        let occasions: [String: Int]
        let violations: [Violation]
    }

    let status: Int32
    let summary: Summary
    let errors: String

    /// The gate gives simulations only the processor time that other tests leave, so a batch can
    /// last as long as all of those. The simulator's watchdog catches a seed that hangs.
    private static let limit = Duration.seconds(3 * 3600)

    /// The reports of a worker process for its seeds, including their digests.
    static func reports(_ arguments: [String]) async throws -> [Report] {
        let outcome = try await Program.run(path, arguments, within: limit)
        return outcome.output.split(separator: "\n").compactMap { line in
            line.hasPrefix("end ") ? Report(line: line.dropFirst("end ".count)) : nil
        }
    }

    static var path: String { "\(builtPrograms())/simulate" }

    static func run(_ arguments: [String]) async throws -> SimulateProgram {
        let outcome = try await Program.run(path, arguments + ["-o", "json"], within: limit)
        let data = Data(outcome.output.utf8)
        let summary = try #require(
            try? JSONDecoder().decode(Summary.self, from: data),
            "\(outcome.output) \(outcome.errors)"
        )
        return SimulateProgram(status: outcome.status, summary: summary, errors: outcome.errors)
    }
}
