/// One request to the API server. `APIServer` has a method that builds each kind.
package struct APIRequest: Sendable, CustomStringConvertible {
    package enum Verb: String, Sendable {
        case get, list, create, update, apply, delete
        case mergePatch = "patch"
    }

    package let verb: Verb
    package let resource: APIResource
    /// Nil or empty for a cluster-scoped resource, or to list all namespaces.
    package let namespace: String?
    /// Empty for a list.
    package let name: String
    package var body = Object.null
    package var isStatus = false
    /// Query parameters, not yet percent-encoded.
    package var query: [String: String] = [:]

    package init(_ verb: Verb, _ resource: APIResource, namespace: String?, name: String = "") {
        self.verb = verb
        self.resource = resource
        self.namespace = namespace
        self.name = name
    }

    package var isWrite: Bool { verb != .get && verb != .list }

    package var description: String {
        let object = [namespace ?? "", name].filter { !$0.isEmpty }.joined(separator: "/")
        let action = "\(verb.rawValue) \(resource.plural)\(isStatus ? "/status" : "")"
        return object.isEmpty ? action : "\(action) \(object)"
    }

    /// The URL's path and query.
    package var target: String {
        var parts = [resource.group.isEmpty ? "/api" : "/apis", resource.apiVersion]
        if let namespace, !namespace.isEmpty { parts += ["namespaces", Self.escaped(namespace)] }
        parts.append(resource.plural)
        if verb != .list, verb != .create { parts.append(Self.escaped(name)) }
        if isStatus { parts.append("status") }
        let path = parts.joined(separator: "/")
        let pairs: [String] = query.map { "\($0.key)=\(Self.escaped($0.value))" }
        return pairs.isEmpty ? path : "\(path)?\(pairs.sorted().joined(separator: "&"))"
    }

    private static func escaped(_ text: String) -> String {
        var result = ""
        for byte in text.utf8 {
            let character = Character(Unicode.Scalar(byte))
            let isPlain = character.isLetter || character.isNumber || "-._~".contains(character)
            if character.isASCII, isPlain {
                result.append(character)
            } else {
                result += byte < 0x10 ? "%0" : "%"
                result += String(byte, radix: 16, uppercase: true)
            }
        }
        return result
    }
}
