import ClusterAPI
import Synchronization

/// What a long work is at, on one line of the terminal; nothing where nobody looks.
final class StatusLine: Sendable {
    private let shown = Mutex<String?>(nil)

    func show(_ text: String) {
        guard Terminal.standardError.isInteractive else { return }
        shown.withLock { shown in
            guard shown != text else { return }
            shown = text
            replace(with: text)
        }
    }

    /// Leaves the line to what follows.
    func end() {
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
