import Testing
import YAML

@Suite struct MarkTests {
    @Test func `invalid UTF-8 in YAML is reported at its line and column`() {
        let bytes = Array("a: 1\né: ".utf8) + [0xFF, 0x0A]
        let error = #expect(throws: YAMLError.self) { try Node.parse(bytes) }
        #expect(error?.mark == Mark(line: 2, column: 4))
    }

    @Test func `a control character in YAML is reported at its line and column`() {
        let error = #expect(throws: YAMLError.self) { try Node.parse("a: 1\nb: \u{0}") }
        #expect(error?.mark == Mark(line: 2, column: 4))
    }

    @Test func `an error excerpt never sends control characters to a terminal`() {
        let excerpt = Excerpt(of: "a\u{1B}[2J\tb", at: Mark(line: 1, column: 6)).description
        #expect(excerpt == "  1 | a [2J b\n    |      ^\n")
    }

    @Test
    func `a YAML error's source excerpt handles a position past the end of the line or file`() {
        #expect(Excerpt(of: "a", at: Mark(line: 9, column: 1)).description.isEmpty)
        #expect(Excerpt(of: "a", at: Mark(line: 1, column: 9)).description == "  1 | a\n    |  ^\n")
    }

    @Test func `an error excerpt omits the carriage returns of CRLF lines`() {
        let excerpt = Excerpt(of: "a: 1\r\nb: 2\r\n", at: Mark(line: 2, column: 4)).description
        #expect(excerpt == "  2 | b: 2\n    |    ^\n")
    }
}
