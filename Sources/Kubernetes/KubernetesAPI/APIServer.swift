/// The Kubernetes API server. A wrapper or a test double implements only `send`.
package protocol APIServer: Sendable {
    /// Returns the body of a successful response, and throws for any other, including 404.
    func send(_ request: APIRequest) async throws(APIError) -> Object
}

/// Reads are never cached. Methods that take a whole object find its namespace and name in its
/// metadata, and fill in `apiVersion` and `kind`. Writes return the stored object.
extension APIServer {
    /// Returns nil if the object does not exist.
    package func get(
        _ resource: APIResource,
        namespace: String?,
        name: String
    ) async throws(APIError) -> Object? {
        do {
            return try await send(APIRequest(.get, resource, namespace: namespace, name: name))
        } catch {
            // A proxy's 404 has no reason, and is no proof that the object is absent.
            if error.isNotFound, error.reason == "NotFound" { return nil }
            throw error
        }
    }

    package func list(
        _ resource: APIResource,
        namespace: String?,
        labelSelector: String? = nil
    ) async throws(APIError) -> [Object] {
        var request = APIRequest(.list, resource, namespace: namespace)
        request.query["labelSelector"] = labelSelector
        return try await listPages(request).items
    }

    @discardableResult
    package func create(_ resource: APIResource, _ object: Object) async throws(APIError) -> Object
    {
        try await write(.create, resource, object, status: false)
    }

    /// Replaces an object, or only its status. A stale `resourceVersion` is a conflict.
    @discardableResult
    package func update(
        _ resource: APIResource,
        _ object: Object,
        status: Bool = false
    ) async throws(APIError) -> Object {
        try await write(.update, resource, object, status: status)
    }

    /// Server-side apply, forced. Fields that an earlier apply set and this one omits are removed.
    @discardableResult
    package func apply(
        _ resource: APIResource,
        _ object: Object,
        status: Bool = false
    ) async throws(APIError) -> Object {
        try await write(.apply, resource, object, status: status)
    }

    /// Applies a JSON merge patch, in which null removes a field.
    @discardableResult
    package func mergePatch(
        _ resource: APIResource,
        namespace: String?,
        name: String,
        _ patch: Object,
        status: Bool = false
    ) async throws(APIError) -> Object {
        var request = APIRequest(.mergePatch, resource, namespace: namespace, name: name)
        request.body = patch
        request.isStatus = status
        return try await send(request)
    }

    /// Deletes an object, gracefully unless forced. An absent object is no error; another UID is a
    /// conflict.
    package func delete(
        _ resource: APIResource,
        namespace: String?,
        name: String,
        uid: String,
        isForced: Bool = false
    ) async throws(APIError) {
        var request = APIRequest(.delete, resource, namespace: namespace, name: name)
        request.body = ["apiVersion": "v1", "kind": "DeleteOptions"]
        request.body["preconditions", "uid"] = .string(uid)
        if isForced { request.body["gracePeriodSeconds"] = 0 }
        do {
            _ = try await send(request)
        } catch {
            guard error.isNotFound, error.reason == "NotFound" else { throw error }
        }
    }

    /// Reads all pages of a list, and the version from which to watch it.
    ///
    /// - Parameter reduce: Applied to the items of each page before the next is read.
    package func listPages(
        _ list: APIRequest,
        reduce: (Object) -> Object = { $0 }
    ) async throws(APIError) -> (items: [Object], version: String) {
        var request = list
        request.query["limit"] = "200"
        var items: [Object] = []
        while true {
            let page = try await send(request)
            items += page["items"].items.map(reduce)
            let next = page["metadata", "continue"].stringValue ?? ""
            if next.isEmpty { return (items, page.resourceVersion) }
            request.query["continue"] = next
        }
    }

    private func write(
        _ verb: APIRequest.Verb,
        _ resource: APIResource,
        _ object: Object,
        status: Bool
    ) async throws(APIError) -> Object {
        var request = APIRequest(verb, resource, namespace: object.namespace, name: object.name)
        request.body = object
        request.body["apiVersion"] = .string(resource.apiVersion)
        request.body["kind"] = .string(resource.kind)
        request.isStatus = status
        // Otherwise a misspelled field in `spec.pod` would be dropped silently.
        if verb == .create { request.query["fieldValidation"] = "Strict" }
        return try await send(request)
    }
}
