import ClusterAPI
import Synchronization

/// A one-line progress message on standard error, shown only on a terminal.
package final class StatusLine: Sendable {
    /// Forces progress output. The kubectl plugin passes it before a command in a work Pod, whose
    /// standard error is a pipe to the user's terminal.
    package static let forcingWord = "--show-progress"
    static let isForced = Atomic(false)

    private let shown = Mutex<String?>(nil)

    package init() {}

    package func show(_ text: String) {
        guard Terminal.standardError.isInteractive || Self.isForced.load(ordering: .relaxed) else {
            return
        }
        shown.withLock { shown in
            guard shown != text else { return }
            shown = text
            replace(with: text)
        }
    }

    /// Clears the line.
    package func end() {
        shown.withLock { shown in
            if shown != nil { replace(with: "") }
            shown = nil
        }
    }

    private func replace(with text: String) {
        let terminal = Terminal.standardError
        let erasure = Array("\r\u{1B}[K".utf8)
        terminal.write(bytes: erasure + terminal.rendered(text.escapingControls()))
    }
}
