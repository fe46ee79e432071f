import BackupJobs
import Controller

/// The etcd of a Kubernetes cluster with its delta log, and the controllers that delete things: the
/// garbage collector and those of namespaces, CRDs and volumes.
final class SimulatedKubernetes: RegistrySource {
    private struct Write {
        let path: String
        /// Nil for a deletion.
        let object: KubernetesObject?
        let isCreation: Bool
        let seconds: Int64
    }

    private typealias Entry = (object: KubernetesObject, created: Int, modified: Int)

    private(set) var nowSeconds: Int64 = 1_000_000
    /// The key for encryption at rest of each resource that has one.
    var encryption: [String: String] = [:]
    /// The volumes whose disk the controller has erased.
    private(set) var erased: [String] = []
    private(set) var comparisons = 0
    var hasLog = true

    /// The write of revision N is at index N - 1.
    private var log: [Write] = []
    private var entries: [String: Entry] = [:]
    private var compared = 0

    var revision: Int { log.count }
    var objects: [KubernetesObject] { entries.values.map(\.object).sorted { $0.path < $1.path } }

    subscript(path: String) -> KubernetesObject? { entries[path]?.object }

    func wait(_ seconds: Int64) { nowSeconds += seconds }

    func reference(_ path: String) -> KubernetesObject.Owner {
        KubernetesObject.Owner(path: path, uid: self[path]?.uid ?? "absent")
    }

    // MARK: - The API server

    func create(
        _ path: String,
        owner: String? = nil,
        _ edit: (inout KubernetesObject) -> Void = { _ in }
    ) {
        var object = KubernetesObject(path: path, uid: "uid-\(revision + 1)", created: nowSeconds)
        object.owners = owner.map { [reference($0)] } ?? []
        object.hasFinalizer = object.key.resource.hasPrefix("persistentvolume") || isContainer(path)
        edit(&object)
        object.encryption = encryption[object.key.resource]
        write(object, at: path)
    }

    func update(_ path: String, _ edit: (inout KubernetesObject) -> Void = { _ in }) {
        guard var object = self[path] else { return }
        edit(&object)
        object.encryption = encryption[object.key.resource]
        write(object, at: path)
    }

    func delete(_ path: String) {
        guard let object = self[path], !object.isTerminating else { return }
        if object.hasFinalizer { update(path) { $0.isTerminating = true } } else { remove(path) }
    }

    /// Deletes the key, whatever the object's finalizers.
    func remove(_ path: String) { write(nil, at: path) }

    private func write(_ object: KubernetesObject?, at path: String) {
        let old = entries[path]
        log.append(Write(path: path, object: object, isCreation: old == nil, seconds: nowSeconds))
        entries[path] = object.map { ($0, old?.created ?? revision, revision) }
    }

    private func isContainer(_ path: String) -> Bool {
        path.hasPrefix("namespaces/") || path.contains("/customresourcedefinitions/")
    }

    func contents(of path: String) -> [KubernetesObject] {
        guard isContainer(path) else { return [] }
        let name = KubernetesObject.key(path).name
        return objects.filter {
            (path.hasPrefix("namespaces/") ? $0.key.namespace : $0.key.resource) == name
        }
    }

    /// Runs the controllers until nothing changes. A finalizer stays on the `held` objects.
    func settle(held: Set<String> = []) {
        func exists(_ reference: KubernetesObject.Owner) -> Bool {
            self[reference.path]?.uid == reference.uid
        }
        var before = -1
        while before != revision {
            before = revision
            wait(1)
            for object in objects where self[object.path] == object {
                let isReleased = object.claim.map { !exists($0) } ?? false
                if isReleased, object.reclaimPolicy == "Delete" {
                    erased.append(object.path)
                    remove(object.path)
                } else if object.isTerminating {
                    for inner in contents(of: object.path) { delete(inner.path) }
                    let isInUse =
                        !contents(of: object.path).isEmpty || object.claim != nil && !isReleased
                    if !isInUse, !held.contains(object.path) { remove(object.path) }
                } else if !object.owners.isEmpty, !object.owners.contains(where: exists) {
                    delete(object.path)
                }
            }
        }
    }

    // MARK: - Undelete

    func plan(_ path: String, to point: Int? = nil, allowing allowed: Set<UndeletePlan.Risk> = [])
        async throws -> UndeletePlan
    {
        let target = KubernetesObject.key(path)
        let evidence =
            if let point {
                try await UndeleteEvidence(of: target, at: "t@\(point)", in: self)
            } else {
                try await UndeleteEvidence(of: target, in: self, command: "undelete")
            }
        return try await UndeletePlan(evidence, allowing: allowed, in: self, command: "undelete")
    }

    /// Writes the plan unless it is refused, and at most `limit` objects of it.
    @discardableResult
    func undelete(
        _ path: String,
        to point: Int? = nil,
        allowing allowed: Set<UndeletePlan.Risk> = [],
        limit: Int = .max
    ) async throws -> UndeletePlan {
        let plan = try await plan(path, to: point, allowing: allowed)
        guard plan.refusals.isEmpty else { return plan }
        for difference in plan.written.prefix(limit) {
            let (path, bytes) = (difference.key.relativePath, try difference.pastValue())
            let known: [KubernetesObject] = log.filter { $0.path == path }.compactMap(\.object)
            let retained: [KubernetesObject] = known.map { object in
                var copy = object
                copy.reclaimPolicy = "Retain"
                return copy
            }
            guard let object = (known + retained).first(where: { $0.bytes == bytes }),
                difference.modRevision == Int64(entries[path]?.modified ?? 0)
            else { throw OperatorError(.process, "the write of \(path) is not valid") }
            write(object, at: path)
        }
        return plan
    }

    // MARK: - RegistrySource

    var logExtent: String { "the log has \(revision) revisions" }

    func readLog(sinceSeconds: Int64?, _ visit: (RegistryLogEntry) -> Bool) throws {
        guard hasLog else { throw OperatorError(.notFound, "there is no delta log") }
        for (index, write) in log.enumerated() where write.seconds >= sinceSeconds ?? 0 {
            let change = RegistryChange(
                write.object == nil ? .delete : write.isCreation ? .create : .update,
                "/registry/" + write.path,
                value: write.object?.bytes ?? [],
                isLeased: write.object?.isLeased == true,
                at: position(index + 1)
            )
            guard visit(.change(change)) else { return }
        }
    }

    func compare(with point: String, _ visit: (RegistryDifference) -> Void) async throws {
        (compared, comparisons) = (Int(point.dropFirst(2)) ?? 0, comparisons + 1)
        var past: [String: (object: KubernetesObject, created: Int)] = [:]
        for (index, write) in log.prefix(compared).enumerated() {
            past[write.path] = write.object.map { ($0, past[write.path]?.created ?? index + 1) }
        }
        for path in Set(past.keys).union(entries.keys).sorted() {
            let (then, now) = (past[path], entries[path])
            guard then?.object != now?.object else { continue }
            let difference = RegistryDifference(
                KubernetesObject.key(path),
                past: then?.object.bytes,
                present: now?.object.bytes,
                modRevision: Int64(now?.modified ?? 0),
                isNewKey: then != nil && now != nil && then?.created != now?.created,
                isLeased: then?.object.isLeased == true
            ) { then?.object.bytes ?? [] }
            visit(difference)
        }
    }

    func comparedPosition() -> RegistryChange.Position { position(compared) }

    func liveValue(of key: RegistryKey) -> [UInt8]? { self[key.relativePath]?.bytes }

    func scan(_ resource: String, _ visit: (RegistryKey, [UInt8]) -> Bool) {
        for object in objects where object.key.resource == resource {
            guard visit(object.key, object.bytes) else { return }
        }
    }

    private func position(_ revision: Int) -> RegistryChange.Position {
        .init(timeline: "t", revision: Int64(revision), seconds: log[revision - 1].seconds)
    }
}

extension RegistryKey {
    var relativePath: String { String(path.dropFirst("/registry/".count)) }
}

extension UndeletePlan {
    var paths: [String] { written.map(\.key.relativePath).sorted() }

    /// Everything that goes to standard error.
    var messages: String { (warnings + notes + refusals).joined(separator: "\n") }
}
