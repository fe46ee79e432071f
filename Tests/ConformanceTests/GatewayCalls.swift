import HTTPClient
import TestKit

/// The HTTP requests of a scenario:
///
///     POST /v3/kv/put {"key":"YQ=="}      the status and the body
///     POST@2 /v3/watch {...}              the first two lines of a stream
///     GET /v3/kv/put
enum GatewayCalls {
    /// The transcript of a line; nil if it is no HTTP request.
    static func perform(_ line: String, _ names: Names) throws -> [String]? {
        let words: [String] = line.split(separator: " ", maxSplits: 2).map { String($0) }
        let parts: [String] = words[0].split(separator: "@").map { String($0) }
        guard words.count > 1, let method = HTTPRequest.Method(rawValue: parts[0]) else {
            return nil
        }
        let json = try names.fill(words.count > 2 ? words[2] : "")
        let url = try names.fill("$client") + words[1]
        var request = HTTPRequest(method, url, body: HTTPBody(Array(json.utf8)))
        request.timeout = .seconds(20)
        let wanted: Int = parts.count > 1 ? Int(parts[1]) ?? 1 : Int.max
        let (status, body) = try send(request, lines: wanted)
        let lines = String(decoding: body, as: UTF8.self).split(separator: "\n").prefix(wanted)
        return ["\(words[1]) \(status)"] + lines.map { "  " + normalized($0, names) }
    }

    private static func send(_ request: HTTPRequest, lines: Int) throws -> (Int, [UInt8]) {
        var configuration = HTTPConnection.Configuration()
        configuration.usesProxy = false
        var body: [UInt8] = []
        var status = 0
        do throws(HTTPError) {
            let response = try HTTPConnection(configuration).send(request) { piece, code in
                status = code
                body += piece
                return body.split(separator: 10, omittingEmptySubsequences: false).count <= lines
            }
            return (response.status, body + response.body)
        } catch {
            guard error.kind == .stopped else { throw error }
            return (status, body)
        }
    }

    /// Names IDs and counts revisions from the scenario's start. An error's code moves to the end
    /// of the line, because etcd 3.4 and 3.5 order its fields differently.
    private static func normalized(_ line: Substring, _ names: Names) -> String {
        // Some builds of Go's protobuf library put a space after each comma.
        var text = line.replacing(", \"", with: ",\"").replacing(", {", with: ",{").description
        if let field = text.firstRange(of: ",\"code\":") {
            let digits = text[field.upperBound...].prefix(while: { $0.isNumber })
            let rest = text[digits.endIndex...]
            text = "\(text[..<field.lowerBound])\(rest) code=\(digits)"
        }
        var pieces: [String] = text.split(separator: "\"", omittingEmptySubsequences: false)
            .map { String($0) }
        for index in pieces.indices.dropFirst(2) where pieces[index - 1] == ":" {
            let name = pieces[index - 2]
            if name == "raft_term" {
                pieces[index] = "#"
            } else if name.hasSuffix("revision") || name == "rev", let value = Int64(pieces[index])
            {
                pieces[index] = names.revision(value)
            }
        }
        return names.mask(pieces.joined(separator: "\""))
    }
}
