import Controller
import Essentials
import KubernetesAPI

struct Namespace: Sendable {
    let name: String
    let api: any APIServer

    func get(_ resource: APIResource, _ object: String) async throws -> Object? {
        try await api.get(resource, namespace: name, name: object)
    }

    func list(_ resource: APIResource) async throws -> [Object] {
        try await api.list(resource, namespace: name)
    }

    /// The values of a Secret or ConfigMap by key; empty if it does not exist.
    func values(_ resource: APIResource, _ object: String) async throws -> [String: String] {
        let data = try await get(resource, object)?["data"].stringFields ?? [:]
        guard resource == .secrets else { return data }
        return data.compactMapValues { encoded in
            Data(base64Encoded: encoded).map { String(decoding: $0, as: UTF8.self) }
        }
    }

    func text(of entry: Entry) async throws -> String {
        guard let text = try await values(entry.resource, entry.name)[entry.key] else {
            throw OperatorError(.notFound, "\(entry) does not exist")
        }
        return text
    }
}

/// One key of a Secret or ConfigMap.
struct Entry: Hashable, Sendable, CustomStringConvertible {
    var resource = APIResource.secrets
    let name: String
    let key: String

    var description: String { "key \(key) of \(resource.kind) \(name)" }
}

func refusal(_ what: String, remedy: String) -> OperatorError {
    OperatorError(.refused, "cannot adopt the cluster: \(what)", remedy: remedy)
}

let snapshotRemedy = "move the data with a snapshot instead"
