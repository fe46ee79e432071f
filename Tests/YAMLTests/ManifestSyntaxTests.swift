import Testing
import YAML

@Suite struct ManifestSyntaxTests {
    private static let parsed: [(String, String)] = [
        ("{b: 2, <<: {a: 1, b: 1}}", #"{"a":1,"b":2}"#),
        ("<<: [{a: 1}, {a: 2, b: 2}]", #"{"a":1,"b":2}"#),
        ("<<: {a: 1}\n<<: {a: 2}", #"{"a":2}"#),
        ("a: &a {x: 1}\nb:\n  !!merge <<: *a", #"{"a":{"x":1},"b":{"x":1}}"#),
        ("'<<': 1", #"{"<<":1}"#),
        ("\u{FEFF}a: 1\nb: 2", #"{"a":1,"b":2}"#),
        (#"{"a": "\ud83d\uDE80\"", "b": "\\ud83d"}"#, #"{"a":"🚀\"","b":"\\ud83d"}"#),
        (#"{a: '"\ud83d\ude80"'}"#, #"{"a":"\"\\ud83d\\ude80\""}"#),
        ("{\"a\": 1}\n{\n\"a\": 2\n}{\"a\": 3}", #"{"a":1}{"a":2}{"a":3}"#),
        ("{\"a\": 1}\n---\n{\"a\": 2}", #"{"a":1}{"a":2}"#),
    ]

    @Test(arguments: parsed)
    func `the YAML parser reads merge keys, byte order marks and JSON`(text: String, json: String)
        throws
    {
        let documents = try Node.parse(text)
        #expect(documents.map(\.compactJSON).joined() == json)
    }

    @Test func `YAML in UTF-16 can be read but not edited`() throws {
        let bytes: [UInt8] = [0xFF, 0xFE, 0x61, 0, 0x3A, 0, 0x20, 0, 0x31, 0]
        #expect(try Node.parse(bytes).first?.compactJSON == #"{"a":1}"#)
        let error = #expect(throws: YAMLError.self) {
            try ScalarEdit(of: bytes, setting: ["a"], to: .integer(2))
        }
        #expect(error?.message.contains("UTF-16") == true)
    }

    @Test(arguments: ["*text", "{*text : 1}", "*map", "{<<: *map}"])
    func `the YAML size limit counts text that aliases repeat`(use: String) {
        let long = String(repeating: "x", count: 30_000)
        let uses = String(repeating: "- \(use)\n", count: 40)
        let error = #expect(throws: YAMLError.self) {
            try Node.parse("- &map {a: &text \(long)}\n\(uses)")
        }
        #expect(error?.message.contains("bytes of text after expanding aliases") == true)
    }

    private static let edited: [(String, String)] = [
        (#"{"spec": {}}"#, #"{"spec": {"replicas": 5}}"#),
        (#"{"spec": null}"#, #"{"spec": {"replicas": 5}}"#),
        (
            #"{"spec": {"a": "\ud83d\ude80"}}"#,
            #"{"spec": {"a": "\ud83d\ude80", "replicas": 5}}"#
        ),
        ("\u{FEFF}a: 1\n", "\u{FEFF}a: 1\nspec:\n  replicas: 5\n"),
        (
            "a: &a {replicas: 3, b: 1}\nspec:\n  <<: *a\n",
            "a: &a {replicas: 3, b: 1}\nspec:\n  <<: *a\n  replicas: 5\n"
        ),
    ]

    @Test(arguments: edited)
    func `a YAML edit keeps the format of the file`(before: String, after: String) throws {
        let path = ["spec", "replicas"]
        let edit = try ScalarEdit(of: Array(before.utf8), setting: path, to: .integer(5))
        #expect(edit.bytes == Array(after.utf8))
    }

    @Test
    func `a YAML edit that would override a mapping inherited through a merge key is refused`() {
        let text = Array("a: &a {spec: {b: 1}}\n<<: *a\n".utf8)
        #expect(throws: YAMLError.self) {
            try ScalarEdit(of: text, setting: ["spec", "replicas"], to: .integer(5))
        }
    }
}
