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

    /// The reports of a worker process for its seeds, including their digests.
    static func reports(_ arguments: [String]) async throws -> [Report] {
        let outcome = try await Program.run(path, arguments, within: .seconds(1800))
        return outcome.output.split(separator: "\n").compactMap { line in
            line.hasPrefix("end ") ? Report(line: line.dropFirst("end ".count)) : nil
        }
    }

    static var path: String { "\(builtPrograms())/simulate" }

    static func run(_ arguments: [String]) async throws -> SimulateProgram {
        let outcome = try await Program.run(
            path,
            arguments + ["-o", "json"],
            within: .seconds(1800)
        )
        let data = Data(outcome.output.utf8)
        let summary = try #require(
            try? JSONDecoder().decode(Summary.self, from: data),
            "\(outcome.output) \(outcome.errors)"
        )
        return SimulateProgram(status: outcome.status, summary: summary, errors: outcome.errors)
    }
}
