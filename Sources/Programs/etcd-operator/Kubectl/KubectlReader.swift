import KubernetesAPI
import Synchronization

/// Serves reads through kubectl, each only once, for checks that the operator shares.
final class KubectlReader: APIServer {
    private let kubectl: Kubectl
    private let responses = Mutex<[String: Object]>([:])

    init(_ kubectl: Kubectl) {
        self.kubectl = kubectl
    }

    func send(_ request: APIRequest) async throws(APIError) -> Object {
        precondition(!request.isWrite, "\(request) is not a read")
        let resource = request.resource
        let kind = resource.group.isEmpty ? resource.plural : "\(resource.plural).\(resource.group)"
        let response: Object
        do {
            response =
                try responses.withLock { $0[request.description] }
                ?? (request.verb == .list
                    ? kubectl.object(["get", kind]) : kubectl.get(kind, request.name))
        } catch {
            throw APIError(status: 0, message: "\(error)")
        }
        responses.withLock { $0[request.description] = response }
        if response.isNull { throw APIError(status: 404, reason: "NotFound", message: "not found") }
        return response
    }
}
