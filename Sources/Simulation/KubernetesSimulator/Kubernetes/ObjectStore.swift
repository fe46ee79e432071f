import ClusterAPI
import KubernetesAPI

/// The state and the semantics of an API server with one namespace.
final class ObjectStore {
    var now: () -> Timestamp = { Timestamp(seconds: 0) }
    /// Called on each change, with nil for a deleted object.
    var onChange: (APIResource, String, Object?) -> Void = { _, _, _ in }

    /// By kind and name.
    private var objects: [String: [String: Object]] = [:]
    /// The results of `all`, by kind. Most ticks change nothing.
    private var sorted: [String: [Object]] = [:]
    private var version = 0

    func get(_ resource: APIResource, _ name: String) -> Object? { objects[resource.kind]?[name] }

    /// Sorted by name.
    func all(_ resource: APIResource) -> [Object] {
        if let known = sorted[resource.kind] { return known }
        let named: [String: Object] = objects[resource.kind] ?? [:]
        let items: [Object] = named.keys.sorted().compactMap { named[$0] }
        sorted[resource.kind] = items
        return items
    }

    /// Creates or replaces an object. A write that changes nothing keeps the resource version.
    @discardableResult
    func put(_ resource: APIResource, _ object: Object) -> Object {
        var new = object
        if let old = get(resource, object.name) {
            for key in ["uid", "creationTimestamp", "resourceVersion"] {
                new["metadata", key] = old["metadata", key]
            }
            if new == old { return old }
        } else {
            new["metadata", "uid"] = .string("uid-\(version)")
            new["metadata", "creationTimestamp"] = .string(now().description)
        }
        version += 1
        new["metadata", "resourceVersion"] = .string(String(version))
        objects[resource.kind, default: [:]][object.name] = new
        sorted[resource.kind] = nil
        onChange(resource, object.name, new)
        return new
    }

    /// Does nothing if the object does not exist.
    func edit(_ resource: APIResource, _ name: String, _ change: (inout Object) -> Void) {
        guard var object = get(resource, name) else { return }
        change(&object)
        put(resource, object)
    }

    /// Deletes gracefully: a scheduled Pod waits for its kubelet, and a PVC for its finalizer.
    func delete(_ resource: APIResource, _ name: String) {
        guard let object = get(resource, name), !object.isTerminating else { return }
        guard resource == .claims || object.nodeName != nil else { return remove(resource, name) }
        let deadline = now().advanced(by: .seconds(30))
        edit(resource, name) { $0["metadata", "deletionTimestamp"] = .string(deadline.description) }
    }

    /// Removes an object at once.
    func remove(_ resource: APIResource, _ name: String) {
        guard get(resource, name) != nil else { return }
        objects[resource.kind]?[name] = nil
        sorted[resource.kind] = nil
        onChange(resource, name, nil)
    }

    // MARK: - Requests

    func handle(_ request: APIRequest) throws(APIError) -> Object {
        let resource = request.resource
        switch request.verb {
        case .get: return try existing(request)
        case .list: return list(request)
        case .create:
            guard get(resource, request.name) == nil else {
                throw APIError(status: 409, reason: "AlreadyExists", message: "already exists")
            }
            var object = request.body
            if resource == .pods || resource == .claims { object["status", "phase"] = "Pending" }
            return request.query["dryRun"] == nil ? put(resource, object) : object
        case .update:
            let current = try existing(request)
            try check(request.body["metadata"], against: current)
            return put(resource, request.body)
        case .apply:
            // The operator is the only manager of the fields that it applies.
            guard request.isStatus else { return put(resource, request.body) }
            var current = try existing(request)
            try check(request.body["metadata"], against: current)
            current["status"] = request.body["status"]
            return put(resource, current)
        case .mergePatch:
            let current = try existing(request)
            try check(request.body["metadata"], against: current)
            return put(resource, current.merging(request.body))
        case .delete:
            let current = try existing(request)
            try check(request.body["preconditions"], against: current)
            let isForced = request.body["gracePeriodSeconds"].intValue == 0
            if isForced { remove(resource, request.name) } else { delete(resource, request.name) }
            return current
        }
    }

    private func existing(_ request: APIRequest) throws(APIError) -> Object {
        guard let object = get(request.resource, request.name) else {
            throw APIError(status: 404, reason: "NotFound", message: "not found")
        }
        return object
    }

    private func check(_ preconditions: Object, against current: Object) throws(APIError) {
        for key in ["uid", "resourceVersion"] {
            let wanted = preconditions[key]
            if wanted.isNull || wanted == current["metadata", key] { continue }
            throw APIError(status: 409, reason: "Conflict", message: "the \(key) has changed")
        }
    }

    private func list(_ request: APIRequest) -> Object {
        var labels: [String: String] = [:]
        let selector: String = request.query["labelSelector"] ?? ""
        for term in selector.split(separator: ",") {
            let sides = term.split(separator: "=")
            labels[String(sides[0])] = String(sides[1])
        }
        let items: [Object] = all(request.resource).filter { $0.has(labels) }
        return ["items": .list(items)]
    }
}

extension Object {
    /// Applies a JSON merge patch.
    fileprivate func merging(_ patch: Object) -> Object {
        guard case .map(let changes) = patch else { return patch }
        var merged = fields
        for (key, change) in changes {
            let old: Object = merged[key] ?? .null
            merged[key] = change.isNull ? nil : Optional(old.merging(change))
        }
        return .map(merged)
    }
}
