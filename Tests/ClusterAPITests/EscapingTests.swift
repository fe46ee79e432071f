import ClusterAPI
import Testing

@Suite struct EscapingTests {
    @Test(arguments: [
        ("a\r\nb\tc", #"a\r\nb\tc"#), ("\0\u{1B}[2J", #"\u0000\u001b[2J"#),
        ("\u{7F}\u{85}\u{9B}", #"\u007f\u0085\u009b"#), ("\u{2028}", #"\u2028"#),
        ("\u{202E}é\u{2066}", #"\u202eé\u2066"#),
    ])
    func `control characters are escaped once`(text: String, escaped: String) {
        #expect(text.escapingControls() == escaped)
        #expect(escaped.escapingControls() == escaped)
    }

    @Test(arguments: ["", #"C:\new"#, "größe\u{A0}日本語", "\u{5D0}\u{200F}", "👩\u{200D}💻"])
    func `ordinary text is not escaped`(text: String) {
        #expect(text.escapingControls() == text)
    }

    @Test
    func `multi-line escaping leaves line feeds and tabs, and escapes other control characters`() {
        #expect("a\tb\r\n\u{7}".escapingControls(keepingLayout: true) == "a\tb\\r\n\\u0007")
    }

    @Test func `a spec problem is printed on one line, with its line feeds escaped`() {
        let problem = SpecProblem(severity: .error, path: "b\n", message: "c\n", mark: nil)
        #expect(problem.described(in: "a\n") == #"a\n: error: b\n: c\n"#)
    }
}
