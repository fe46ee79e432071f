import HTTPClient

/// Sends generated requests to a server, each to the same contents, and describes their outcomes.
struct GatewayProbe {
    private let url: String
    private let connection: HTTPConnection
    private var revision = ""

    init(_ url: String) throws {
        var configuration = HTTPConnection.Configuration()
        configuration.usesProxy = false
        self.url = url
        connection = HTTPConnection(configuration)
        try post("lease/grant", #"{"ID":7,"TTL":3600}"#)
        try resetKeys()
    }

    /// One line: the status, the response, and what the request has stored.
    mutating func outcome(of input: GatewayInput) throws -> String {
        let (status, body) = try send(input)
        var parts = ["\(status)", Self.summary(body)]
        let keys = try post("kv/range", #"{"key":"AA==","range_end":"AA=="}"#)
        if Self.values(of: "revision", in: keys) != [revision] {
            parts.append("stored \(Self.summary(keys))")
            try resetKeys()
        }
        if input.route == "lease/grant" {
            let text = String(decoding: input.body, as: UTF8.self)
            for id in Self.values(of: "ID", in: try post("lease/leases", "")) where id != "7" {
                try post("lease/revoke", #"{"ID":"\#(id)"}"#)
                parts.append("granted \(id)")
                let isChosenByServer = id.count > 9 && !text.contains(id)
                if isChosenByServer { parts = parts.map { $0.replacing(id, with: "any") } }
            }
        } else if input.route == "auth/role/add" {
            let roles = try post("auth/role/list", "")
            if let start = roles.firstRange(of: #""roles":["#) {
                let role = roles[start.upperBound...].dropLast(2)
                try post("auth/role/delete", #"{"role":\#(role)}"#)
                // Older versions of Go write these two in their long form.
                let name = role.lowercased().replacing(#"\u0008\u000c"#, with: #"\b\f"#)
                parts.append("added \(name)")
            }
        }
        return parts.filter { !$0.isEmpty }.joined(separator: " ")
    }

    private mutating func resetKeys() throws {
        try post("kv/deleterange", #"{"key":"AA==","range_end":"AA=="}"#)
        let a = #"{"request_put":{"key":"YQ==","value":"MQ==","lease":7}}"#
        let b = #"{"request_put":{"key":"YWI=","value":"Mg=="}}"#
        let response = try post("kv/txn", #"{"success":[\#(a),\#(b)]}"#)
        revision = Self.values(of: "revision", in: response).first ?? ""
    }

    private struct Failed: Error {
        let route: String
        let response: String
    }

    @discardableResult
    private func post(_ route: String, _ json: String) throws -> String {
        let (status, body) = try send(GatewayInput(route, json))
        guard status == 200 else { throw Failed(route: route, response: body) }
        return body
    }

    private func send(_ input: GatewayInput) throws -> (Int, String) {
        var request = HTTPRequest(
            input.method,
            "\(url)/v3/\(input.route)",
            headers: input.headers,
            body: HTTPBody(input.body)
        )
        request.timeout = .seconds(20)
        let response = try connection.send(request)
        return (response.status, String(decoding: response.body, as: UTF8.self))
    }

    private static func values(of name: String, in json: String) -> [String] {
        let pieces = json.split(separator: "\"")
        return pieces.indices.dropLast(2).filter { pieces[$0] == name }.map {
            String(pieces[$0 + 2])
        }
    }

    /// A body without what may differ between servers: headers, revisions, the text of errors, and
    /// white space, which `protojson` varies on purpose.
    private static func summary(_ body: String) -> String {
        let ignored = [
            "cluster_id", "member_id", "raft_term", "revision", "create_revision", "mod_revision",
            "error", "message",
        ]
        let unescaped = body.replacing("\\\\", with: "").replacing("\\\"", with: "")
        var pieces = unescaped.split(separator: "\"", omittingEmptySubsequences: false)
        for index in pieces.indices.dropFirst(2) where pieces[index - 1] == ":" {
            guard ignored.contains(String(pieces[index - 2])) else { continue }
            pieces[index] = ""
            pieces[index - 1] = ""
            // The names in an error show its shape.
            if pieces[index - 2] != "error", pieces[index - 2] != "message" {
                pieces[index - 2] = ""
            }
        }
        let words = pieces.joined().split { $0.isWhitespace || $0 == "," }
        return words.joined(separator: " ").replacing("header:{ }", with: "")
            .replacing("header:{}", with: "").replacing("{ ", with: "{")
    }
}
