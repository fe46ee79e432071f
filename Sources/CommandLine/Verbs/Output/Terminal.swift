import ClusterAPI
import Libc
package import Synchronization

/// An output stream and its terminal capabilities.
package struct Terminal: Sendable {
    package static let standardOutput = Terminal(descriptor: 1)
    package static let standardError = Terminal(descriptor: 2)

    /// The raw value is the colour's marker in `styles`.
    package enum Colour: Character, Sendable {
        case red = "\u{1FFFE}"
        case green = "\u{2FFFE}"
        case yellow = "\u{3FFFE}"
        case grey = "\u{4FFFE}"
    }

    /// Markers for styles, with their SGR codes. The markers are Unicode noncharacters, which
    /// become escape sequences only after all other control characters have been escaped.
    package static let styles: [Unicode.Scalar: Int] = [
        "\u{1FFFE}": 31, "\u{2FFFE}": 32, "\u{3FFFE}": 33, "\u{4FFFE}": 90, "\u{5FFFE}": 1,
        "\u{6FFFE}": 0,
    ]
    private static let boldMarker = "\u{5FFFE}"
    private static let resetMarker = "\u{6FFFE}"

    /// The errno of the last failed write to standard output, as on a full disk; 0 if none. A
    /// closed pipe does not count.
    package static let failure = Atomic<Int32>(0)

    package let descriptor: Int32
    /// Whether cursor movement is supported.
    package let isInteractive: Bool
    private let hasColour: Bool

    package init(descriptor: Int32) {
        self.descriptor = descriptor
        let isTerminal = isatty(descriptor) == 1
        let kind = environment("TERM")
        isInteractive = isTerminal && kind != nil && kind != "dumb"
        hasColour = isInteractive && environment("NO_COLOR") == nil
    }

    private init(_ descriptor: Int32, isInteractive: Bool, hasColour: Bool) {
        self.descriptor = descriptor
        self.isInteractive = isInteractive
        self.hasColour = hasColour
    }

    /// The same terminal, without cursor movement.
    package var plain: Terminal {
        Terminal(descriptor, isInteractive: false, hasColour: hasColour)
    }

    package func paint(_ text: String, _ colour: Colour) -> String {
        hasColour ? "\(colour.rawValue)\(text)\(Terminal.resetMarker)" : text
    }

    package func bold(_ text: String) -> String {
        hasColour ? "\(Terminal.boldMarker)\(text)\(Terminal.resetMarker)" : text
    }

    /// The bytes to write for a text: control characters other than line feeds and tabs are
    /// escaped, and style markers become escape sequences.
    package func rendered(_ text: String) -> [UInt8] {
        let escaped = text.escapingControls(keepingLayout: true)
        guard hasColour else { return Array(escaped.utf8) }
        var styled = ""
        for scalar in escaped.unicodeScalars {
            if let code = Terminal.styles[scalar] {
                styled += "\u{1B}[\(code)m"
            } else {
                styled.unicodeScalars.append(scalar)
            }
        }
        return Array(styled.utf8)
    }

    package var width: Int { screenWidth ?? 80 }

    /// The width from `COLUMNS`, or else of the terminal; nil if there is neither.
    package var columns: Int? {
        let asked = environment("COLUMNS").flatMap { Int($0) }
        return asked.flatMap { $0 > 0 ? $0 : nil } ?? screenWidth
    }

    private var screenWidth: Int? {
        var size = winsize()
        let isKnown = unsafe ioctl(descriptor, UInt(TIOCGWINSZ), &size) == 0
        return isKnown && size.ws_col > 0 ? Int(size.ws_col) : nil
    }

    /// Writes the whole text. Returns false on an error, such as a closed pipe, so that streaming
    /// callers can stop.
    @discardableResult
    package func write(_ message: OutputText) -> Bool {
        write(bytes: rendered(message.text))
    }

    /// Writes text that is already laid out, keeping its lines. Disfavoured so that a literal is
    /// taken as `OutputText`.
    @discardableResult @_disfavoredOverload
    package func write(_ text: String) -> Bool {
        write(bytes: rendered(text))
    }

    /// Writes bytes without escaping them: raw data, cursor movements and `rendered` text.
    @discardableResult
    package func write(bytes: [UInt8]) -> Bool {
        var rest = bytes[...]
        while !rest.isEmpty {
            let written = unsafe rest.withUnsafeBytes {
                unsafe Libc.write(descriptor, $0.baseAddress, $0.count)
            }
            if written < 0, errno == EINTR { continue }
            if written < 0, errno == EAGAIN {
                var request = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                _ = unsafe poll(&request, 1, -1)
                continue
            }
            if written < 0, descriptor == 1, errno != EPIPE {
                Terminal.failure.store(errno, ordering: .relaxed)
            }
            guard written > 0 else { return false }
            rest = rest.dropFirst(written)
        }
        return true
    }

    /// Reads a file or pipe to its end, up to `limit` bytes. Returns nil on an error, with `errno`
    /// set.
    package static func contents(of descriptor: Int32, atMost limit: Int) -> [UInt8]? {
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 1 << 16)
        while bytes.count < limit {
            let most = min(chunk.count, limit - bytes.count)
            let count = unsafe Libc.read(descriptor, &chunk, most)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { return nil }
            if count == 0 { break }
            bytes += chunk.prefix(count)
        }
        return bytes
    }

    /// Reports on standard error that the command is waiting for the operator.
    package static func reportWaiting(_ what: String) {
        standardError.write("waiting: \(what)\n")
    }
}

/// Shadows Swift's `print`, which does not report write errors.
package func print(_ text: String, terminator: String = "\n") {
    Terminal.standardOutput.write(text + terminator)
}
