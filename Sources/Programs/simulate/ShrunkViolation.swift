import SeededRandom
import SimulationKit

/// A violation, the smallest run that reproduces it, and that run's abridged trace.
struct ShrunkViolation {
    let report: Report
    let violation: Violation
    let overrides: Overrides
    private let original: Overrides
    private let story: [String]
    private static let linesMax = 60

    init(_ report: Report, _ original: Overrides, shrinks: Bool) {
        self.report = report
        self.original = original
        let found = report.violation ?? Violation("", "")
        guard shrinks else {
            violation = found
            overrides = original
            story = []
            return
        }
        var shrinker = Shrinker(found, runs: 80) { overrides in
            WorkerPool.runAlone(report.seed, overrides).report?.violation
        }
        overrides = shrinker.shrink(Seed(report.seed), original)
        let last = WorkerPool.runAlone(report.seed, overrides, tellsStory: true)
        violation = last.report?.violation ?? found
        story = last.story
    }

    var storedOptions: String? { overrides.applied(to: Seed(report.seed)).stored }

    /// The command that reproduces the violation.
    var command: String {
        let words = [".build/release/simulate --seed \(report.seed)"] + overrides.arguments
        return words.joined(separator: " ")
    }

    var text: String {
        var lines = [
            "", "VIOLATION in seed \(report.seed): \(report.violation ?? violation)", "",
            "\(original.applied(to: Seed(report.seed)))", "",
        ]
        if overrides != original {
            lines.append("shrunk: " + overrides.arguments.joined(separator: " "))
            lines.append("        \(violation)")
            lines.append("")
        }
        if story.count > Self.linesMax {
            lines.append("(\(story.count - Self.linesMax) earlier trace lines omitted)")
        }
        lines += story.suffix(Self.linesMax)
        lines += ["", "replay: \(command)", "        add --trace to print every event", ""]
        return lines.joined(separator: "\n")
    }
}
