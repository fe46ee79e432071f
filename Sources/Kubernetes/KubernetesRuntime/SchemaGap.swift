import KubernetesAPI

/// A field of a status, or one value of it, that the installed CRD lacks.
///
/// The API server names them in its refusals:
///
///     ...: .status.members[name="db-0"].zone: field not declared in schema
///     ... is invalid: status.tls.clients[0].reason: Unsupported value: "OldCA": supported ...
struct SchemaGap: Hashable, Sendable, CustomStringConvertible {
    /// The names below `status`. A list's name stands for all its items.
    let path: [String]
    /// Nil if the whole field is missing.
    var value: String?

    /// The gaps that a refusal names. It may not name all that there are.
    static func all(in refusal: String) -> [SchemaGap] {
        var gaps: [SchemaGap] = []
        for match in refusal.matches(of: #/ \.status(\..*?): field not declared in schema/#) {
            gaps.append(SchemaGap(path: names(in: match.output.1)))
        }
        for match in refusal.matches(of: #/(\w[\w.\[\]]*): Unsupported value: "([^"]*)"/#) {
            var path = names(in: match.output.1)
            // Older API servers leave this name out.
            if path.first == "status" { path.removeFirst() }
            gaps.append(SchemaGap(path: path, value: String(match.output.2)))
        }
        return gaps
    }

    private static func names(in path: Substring) -> [String] {
        let plain = String(path).replacing(#/\[(?:"(?:\\.|[^"\\])*"|[^\]"])*\]/#, with: "")
        return plain.split(whereSeparator: { $0 == "." }).map { String($0) }
    }

    var description: String {
        let field = "status." + path.joined(separator: ".")
        return value.map { "the value \($0) of \(field)" } ?? field
    }

    /// The status without this gap. An unknown value is removed with its enclosing object, which
    /// could not be decoded without it.
    func removed(from status: Object) -> Object { remove(path[...], from: status) }

    private func remove(_ rest: ArraySlice<String>, from node: Object) -> Object {
        if case .list(let items) = node {
            let kept: [Object] = items.map { remove(rest, from: $0) }
            return .list(kept.filter { !$0.isNull })
        }
        guard let key = rest.first, !node[key].isNull else { return node }
        var result = node
        if rest.count > 1 {
            result[key] = remove(rest.dropFirst(), from: node[key])
            return result
        }
        if let value {
            guard node[key].stringValue == value else { return node }
            if path.count > 1 { return .null }
        }
        result[key] = .null
        return result
    }
}
