import Testing
import YAML

/// Files as editors save them, and as they are pasted from web pages.
@Suite struct EncodingTests {
    private static func utf16(_ text: String, isBigEndian: Bool = false) -> [UInt8] {
        text.utf16.flatMap { unit -> [UInt8] in
            let bytes = [UInt8(unit & 0xFF), UInt8(unit >> 8)]
            return isBigEndian ? bytes.reversed() : bytes
        }
    }

    private static let readable: [(String, String)] = [
        ("a: é🚀\r\nb: 2\r\n", #"{"a":"é🚀","b":2}"#),
        ("a: 1\rb: 2\r", #"{"a":1,"b":2}"#),
        ("{\"a\": \"\\ud83d\\ude80\"}\r\n{\"a\": 2}", #"{"a":"🚀"}{"a":2}"#),
        ("# a:\u{A0}b\na: \"b:\u{A0}c\"", "{\"a\":\"b:\u{A0}c\"}"),
        ("a: |\n  ```\n", #"{"a":"```\n"}"#),
    ]

    @Test(arguments: readable)
    func `YAML and JSON are read in UTF-8, and in UTF-16 with a byte order mark`(
        text: String,
        json: String
    ) throws {
        let marked = "\u{FEFF}" + text
        let files: [[UInt8]] = [
            Array(text.utf8), Array(marked.utf8), Self.utf16(marked),
            Self.utf16(marked, isBigEndian: true),
        ]
        for bytes in files {
            #expect(try Node.parse(bytes).map(\.compactJSON).joined() == json)
            #expect(SourceText.readable(bytes) == text)
        }
    }

    private static let misencoded: [([UInt8], String)] = [
        (Array("a: 1\r\n# caf".utf8) + [0xE9, 0x0A], "2:6: found a character in another encoding"),
        (Array("a: 1\rb: ".utf8) + [0x96], "2:4: found a character in another encoding"),
        (utf16("a: 1\n"), "1:2: found a NUL byte, as in UTF-32 or in UTF-16 without a byte order"),
        ([0xFF, 0xFE, 0, 0, 0x61, 0, 0, 0], "1:1: found a NUL byte, as in UTF-32"),
    ]

    @Test(arguments: misencoded)
    func `YAML in another encoding is refused with the line and the cause`(
        bytes: [UInt8],
        start: String
    ) throws {
        let error = try #require(throws: YAMLError.self) { try Node.parse(bytes) }
        #expect(error.description.hasPrefix(start), "\(error)")
        #expect(error.message.hasSuffix("save the file as text in UTF-8"))
    }

    private static let pasted: [(String, String)] = [
        ("a: 1\n---\n\u{FEFF}a:\n  b: 1\nc: 2\n", "3:1: found a byte order mark"),
        ("a: 1\n\u{FEFF}---\na: 2\n", "2:1: found a byte order mark"),
        ("# a\na:\u{A0}1\nb: 2\n", "2:3: found a no-break space"),
        ("a: 1\rb:\u{A0}2\rc: 3\r", "2:3: found a no-break space"),
        ("a:\n  - 1\n  -\u{A0}2\nb: 3\n", "3:4: found a no-break space"),
        ("a:\n  b: 1\n \u{A0}c: 2\n", "3:2: found a no-break space"),
        ("```yaml\na: 1\n```\n", "1:1: found a Markdown code fence"),
        ("a: 1\n```\n", "2:1: found a Markdown code fence"),
        ("a: `b`\n", "1:4: a value that starts with @, % or ` needs quotes"),
        ("#\u{A0}a:\u{A0}b\na: b\u{A0}c\n  d: 1\n", "3:4: unexpected ':'"),
    ]

    @Test(arguments: pasted)
    func `a syntax error names the invisible character or code fence that causes it`(
        text: String,
        start: String
    ) throws {
        for bytes in [Array(text.utf8), Self.utf16("\u{FEFF}" + text)] {
            let error = try #require(throws: YAMLError.self) { try Node.parse(bytes) }
            #expect(error.description.hasPrefix(start), "\(error)")
        }
    }
}
