import KubernetesAPI
import Synchronization
import Verbs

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
        let selector = request.query["labelSelector"].map { ["--selector=\($0)"] } ?? []
        let key = "\(request) \(selector)"
        let response: Object
        do {
            if let known = responses.withLock({ $0[key] }) {
                response = known
            } else if request.verb != .list {
                response = try kubectl.get(kind, request.name)
            } else {
                response =
                    try isServed(resource) ? kubectl.object(["get", kind] + selector) : .null
            }
        } catch {
            throw APIError(status: 0, message: "\(error)")
        }
        responses.withLock { $0[key] = response }
        if response.isNull { throw APIError(status: 404, reason: "NotFound", message: "not found") }
        return response
    }

    /// False for a custom resource that is not installed, about which kubectl would print an error.
    private func isServed(_ resource: APIResource) throws -> Bool {
        guard resource.group.hasSuffix(".com") else { return true }
        let versions = try kubectl.start(["api-versions"], pipes: .output).finish()
        guard versions.code == 0 else {
            throw CommandFailure(.failed, "`kubectl api-versions` failed")
        }
        let lines = String(decoding: versions.output, as: UTF8.self).split(separator: "\n")
        return lines.contains { $0 == resource.apiVersion }
    }
}
