extension YAMLError {
    /// The likely cause if a file is valid YAML, but has the wrong keys or structure: YAML takes a
    /// no-break space for a letter.
    package init?(invisibleCharacterIn bytes: [UInt8]) {
        self.init(invisibleCharacterIn: SourceText.readable(bytes).lines(through: .max))
    }

    /// The first byte order mark that starts a line, or no-break space where YAML needs a space.
    /// libyaml fails only on a later line, if at all. Comments and values may contain both.
    init?(invisibleCharacterIn lines: [Substring]) {
        for (number, line) in zip(1..., lines) {
            let code = line.unicodeScalars.prefix { $0 != "#" }
            if code.first == "\u{FEFF}", code.count > 1 {
                let message = "found a byte order mark (U+FEFF) inside the file; remove it"
                self.init(message, at: Mark(line: number, column: 1))
                return
            }
            let indented = code.drop { $0 == " " || $0 == "-" }
            let value = code.drop { $0 != ":" }.dropFirst().drop { $0 == " " }
            for rest in [indented, value] where rest.first == "\u{A0}" {
                let message = "found a no-break space (U+00A0); replace it with a plain space"
                self.init(message, at: Mark(line: number, column: 1 + code.count - rest.count))
                return
            }
        }
        return nil
    }
}

extension String {
    /// The lines from the first to the one with this number.
    func lines(through number: Int) -> [Substring] {
        let all = split(
            maxSplits: number,
            omittingEmptySubsequences: false,
            whereSeparator: \.isNewline
        )
        return Array(all.prefix(number))
    }
}
