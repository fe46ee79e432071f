import ClusterAPI
import Controller
import Verbs

/// Shows a `RunReport`. On a terminal its last lines are updated in place; otherwise it prints
/// plain lines.
struct RunDisplay {
    private var report: RunReport
    private let terminal: Terminal
    /// The number of updatable lines above the cursor.
    private var shown = 0

    init(report: RunReport, terminal: Terminal) {
        self.report = report
        self.terminal = terminal
    }

    mutating func show(_ progress: Progress) {
        let lines = report.lines(for: progress)
        guard terminal.isInteractive else {
            for line in lines {
                let target = line.isProblem ? Terminal.standardError : terminal
                target.write("\(line.text)\n")
            }
            return
        }
        // Use a single write, so that the screen never shows a partial update.
        let start = Array(erasure.utf8)
        var region = report.region
        if case .leaving = progress { region = [] }
        shown = region.count
        let width = terminal.width
        var text = ""
        for line in lines { text += line.text.escapingControls() + "\n" }
        for line in region { text += clipped(line.escapingControls(), to: width) + "\n" }
        terminal.write(bytes: start + terminal.rendered(text))
    }

    /// The escape sequence that erases the updatable lines.
    private var erasure: String {
        shown == 0 ? "" : "\u{1B}[\(shown)A\r\u{1B}[J"
    }

    /// A line that wrapped would take two rows and be erased wrongly. Colours take no columns.
    private func clipped(_ line: String, to width: Int) -> String {
        var columns = 0
        var text = ""
        for character in line {
            let isStyle = character.unicodeScalars.contains { Terminal.styles[$0] != nil }
            if !isStyle { columns += 1 }
            if isStyle || columns <= width { text.append(character) }
        }
        return text
    }
}
