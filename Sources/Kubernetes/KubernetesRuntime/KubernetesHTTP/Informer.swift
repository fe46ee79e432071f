package import KubernetesAPI
package import Logging
import Synchronization

/// A cache of one collection, kept current by a list and a watch.
///
/// It can lag without limit, so confirm with an uncached read before a destructive step.
package final class Informer: Sendable {
    /// `old` is nil for an added object, and `new` for a deleted one. After a gap in the watch,
    /// the two can have different UIDs.
    package typealias Handler = @Sendable (_ old: Object?, _ new: Object?) -> Void

    /// This field of `old` is true if the object was deleted during a gap in the watch, so that its
    /// last edits may be missing.
    package static let finalStateUnknown = "finalStateUnknown"

    private struct State: Sendable {
        var objects: [String: Object] = [:]
        /// The keys of `objects`, by group.
        var groups: [String: Set<String>] = [:]
        /// Where the next watch resumes; nil if a list is needed.
        var version: String?
        var hasSynced = false
    }

    private let client: KubernetesClient
    private let list: APIRequest
    private let reduce: @Sendable (Object) -> Object
    private let group: @Sendable (Object) -> String?
    private let logger: Logger
    private let state = Mutex(State())

    /// A nil `namespace` selects all namespaces.
    ///
    /// - Parameters:
    ///   - reduce: Returns the part of an object to cache, with at least its namespace and name.
    ///   - group: Names the group of a cached object, for `objects(in:)`.
    package init(
        client: KubernetesClient,
        resource: APIResource,
        namespace: String? = nil,
        labelSelector: String? = nil,
        reduce: @escaping @Sendable (Object) -> Object = { $0 },
        group: @escaping @Sendable (Object) -> String? = { _ in nil },
        logger: Logger
    ) {
        var list = APIRequest(.list, resource, namespace: namespace)
        list.query["labelSelector"] = labelSelector
        self.client = client
        self.list = list
        self.reduce = reduce
        self.group = group
        self.logger = logger
    }

    package var hasSynced: Bool { state.withLock { $0.hasSynced } }

    /// All cached objects, in no order.
    package var objects: [Object] { state.withLock { Array($0.objects.values) } }

    /// The objects of one group, in no order.
    package func objects(in group: String) -> [Object] {
        state.withLock { state in
            let objects = state.objects
            return (state.groups[group] ?? []).compactMap { objects[$0] }
        }
    }

    package func object(namespace: String?, name: String) -> Object? {
        let key = "\(namespace ?? "")/\(name)"
        return state.withLock { $0.objects[key] }
    }

    /// Runs until its task is canceled, and logs and retries every failure.
    ///
    /// Calls to `onChange` follow the cache's update and never overlap. They must not block.
    package func run(onChange: @escaping Handler) async {
        var delay = client.configuration.retryDelay
        while !Task.isCancelled {
            let start = ContinuousClock.now
            do {
                try await listAndWatch(onChange)
            } catch {
                if Task.isCancelled { return }
                // 410 only means that the server no longer has the history to resume from.
                if error.status != 410 { logger.warning("\(error.description)") }
                let isConnectionFailure = error.status == 0 && error.reason.isEmpty
                if !isConnectionFailure, error.status != 429 { state.withLock { $0.version = nil } }
            }
            if start.duration(to: .now) > .seconds(30) { delay = client.configuration.retryDelay }
            try? await Task.sleep(for: delay)
            delay = min(delay * 2, .seconds(10))
        }
    }

    private func listAndWatch(_ onChange: @escaping Handler) async throws(APIError) {
        let needsList = state.withLock { $0.version == nil }
        if needsList {
            let listed = try await client.listPages(list) { self.normalized($0) }
            replace(with: listed.items, version: listed.version, onChange)
        }
        let version: String = state.withLock { $0.version ?? "" }
        try await client.watch(list, after: version) { type, object in
            self.record(type, object, onChange)
        }
    }

    private func replace(with items: [Object], version: String, _ onChange: Handler) {
        var objects: [String: Object] = [:]
        var groups: [String: Set<String>] = [:]
        for item in items {
            let key = Self.key(item)
            objects[key] = item
            if let name = group(item) { groups[name, default: []].insert(key) }
        }
        let next = State(objects: objects, groups: groups, version: version, hasSynced: true)
        let previous: [String: Object] = state.withLock { $0.objects }
        state.withLock { $0 = next }
        for (key, old) in previous where objects[key] == nil {
            var last = old
            last[Self.finalStateUnknown] = .bool(true)
            onChange(last, nil)
        }
        for (key, new) in objects where previous[key] != new { onChange(previous[key], new) }
    }

    private func record(_ type: String, _ object: Object, _ onChange: Handler) {
        state.withLock { $0.version = object.resourceVersion }
        if type == "BOOKMARK" { return }
        let key = Self.key(object)
        let new: Object? = type == "DELETED" ? nil : normalized(object)
        let old: Object? = state.withLock { $0.objects[key] }
        let (left, joined) = (old.flatMap(group), new.flatMap(group))
        state.withLock { state in
            state.objects[key] = new
            if left == joined { return }
            if let left {
                state.groups[left]?.remove(key)
                if state.groups[left]?.isEmpty == true { state.groups[left] = nil }
            }
            if let joined { state.groups[joined, default: []].insert(key) }
        }
        if old != new { onChange(old, new) }
    }

    /// Drops the bulky `managedFields`, and adds the type, which only lists omit.
    private func normalized(_ object: Object) -> Object {
        var object = reduce(object)
        object["metadata", "managedFields"] = .null
        object["apiVersion"] = .string(list.resource.apiVersion)
        object["kind"] = .string(list.resource.kind)
        return object
    }

    private static func key(_ object: Object) -> String { "\(object.namespace)/\(object.name)" }
}
