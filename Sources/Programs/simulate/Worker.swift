import Foundation
import SeededRandom
import SimulationKit
import Simulator

/// Runs seeds sequentially and reports on standard output:
///
/// - `begin SEED`: a seed starts. If nothing follows, it crashed the process.
/// - `story LINE`: a line of the abridged trace, if requested.
/// - `end REPORT`: the seed's result; see `Report.line`.
struct Worker {
    let overrides: Overrides
    let tellsStory: Bool

    func run(first: UInt64, count: UInt64) {
        var seed = first
        for _ in 0..<count {
            tell("begin \(seed)")
            let trace = Trace(tellsStory ? .highlights : .nothing) { tell("story \($0)") }
            let report = Simulation.run(Seed(seed), overrides, trace: trace)
            tell("end \(report.line)")
            seed &+= 1
        }
    }

    private func tell(_ line: String) {
        FileHandle.standardOutput.write(Data((line + "\n").utf8))
    }
}
