/// Collects the header of the last response, from the lines that curl reports. Those include the
/// headers of a proxy and of redirects before it, and trailers after it.
package struct ResponseHead {
    /// By their names in lower case.
    package private(set) var fields: [String: String] = [:]
    private var isComplete = true

    package init() {}

    package mutating func add(_ line: [UInt8]) {
        func text(_ bytes: ArraySlice<UInt8>) -> String {
            var rest = bytes.drop { $0 <= UInt8(ascii: " ") }
            while let last = rest.last, last <= UInt8(ascii: " ") { rest.removeLast() }
            return String(decoding: rest, as: UTF8.self)
        }
        if line.starts(with: "HTTP/".utf8) {
            (fields, isComplete) = ([:], false)
        } else if text(line[...]).isEmpty {
            isComplete = true
        } else if !isComplete, let colon = line.firstIndex(of: UInt8(ascii: ":")) {
            fields[text(line[..<colon]).lowercased()] = text(line[(colon + 1)...])
        }
    }
}
