import Foundation
package import Testing

/// Checks a generated file of the repository, or rewrites it if `UPDATE_TESTDATA` is set.
package func expectGenerated(
    _ file: String,
    toBe text: String,
    sourceLocation: SourceLocation = #_sourceLocation
) throws {
    let path = "\(repositoryRoot())/\(file)"
    let (found, wanted) = ((try? readFile(path)) ?? [], Array(text.utf8))
    guard found != wanted else { return }
    guard environment("UPDATE_TESTDATA") == nil else {
        return try Data(wanted).write(to: URL(fileURLWithPath: path))
    }
    let line = 1 + zip(found, wanted).prefix { $0 == $1 }.count { $0.0 == UInt8(ascii: "\n") }
    Issue.record("\(file):\(line) is out of date; run .ci/generate", sourceLocation: sourceLocation)
}

/// Like `expectGenerated`, for a section of a manual page.
package func expectReference(
    in name: String,
    section: String,
    toBe lines: [String],
    sourceLocation: SourceLocation = #_sourceLocation
) throws {
    let file = "Sources/Documentation/\(name)"
    var page = String(decoding: try readFile("\(repositoryRoot())/\(file)"), as: UTF8.self)
        .components(separatedBy: "\n")
    let begin = try #require(page.firstIndex(of: "<!-- begin generated \(section) -->"))
    let end = try #require(page[begin...].firstIndex(of: "<!-- end generated \(section) -->"))
    page.replaceSubrange((begin + 1)..<end, with: [""] + lines + [""])
    try expectGenerated(file, toBe: page.joined(separator: "\n"), sourceLocation: sourceLocation)
}
