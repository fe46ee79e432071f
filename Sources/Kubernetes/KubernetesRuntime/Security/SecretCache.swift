import ClusterAPI
import ClusterModel
import Controller
import FoundationEssentials
import KubernetesAPI
import KubernetesModel
import Synchronization

/// The Secrets with a cluster's certificates and passwords. The operator may not watch Secrets, so
/// each is read by name, and then cached for a minute.
final class SecretCache: Sendable {
    private struct Entry {
        /// Nil if there is no such Secret.
        var object: Object?
        var expiresAt: Duration
    }

    private static let lifetime = Duration.seconds(60)
    /// For a user's Secret that is missing, as while cert-manager issues it.
    private static let retryInterval = Duration.seconds(5)

    private let context: ClusterContext
    private let entries = Mutex<[String: Entry]>([:])

    init(_ context: ClusterContext) {
        self.context = context
    }

    // MARK: - A user's Secrets

    /// The values of these keys, all from one version of the Secret.
    ///
    /// - Parameter field: The field of the spec that names the Secret.
    func texts(
        of keys: [String],
        in name: String,
        field: String
    ) async throws(OperatorError) -> [String] {
        let object = try await required(name, field: field)
        var texts: [String] = []
        for key in keys {
            guard let text = object.secretText(key) else {
                throw defect("\(name) has no key \(key)", field: field)
            }
            texts.append(text)
        }
        return texts
    }

    func required(_ name: String, field: String) async throws(OperatorError) -> Object {
        guard let object = try await read(name, retryAfter: Self.retryInterval) else {
            throw defect("\(name) does not exist", field: field)
        }
        return object
    }

    private func defect(_ what: String, field: String) -> OperatorError {
        let remedy = "create it in namespace \(context.name.namespace), or correct \(field)"
        return OperatorError(.notFound, "Secret \(what)", remedy: remedy)
    }

    func text(
        of reference: ClusterSpec.Backup.SecretRef,
        field: String
    ) async throws(OperatorError) -> String {
        try await texts(of: [reference.key ?? ""], in: reference.name, field: field)[0]
    }

    /// Makes the next read of this Secret ask the API server.
    func expire(_ name: String) {
        let now = context.clocks.monotonicNow()
        entries.withLock { $0[name]?.expiresAt = now }
    }

    // MARK: - The operator's Secrets

    /// Nil if the Secret does not exist, and this process has never seen it. One that was deleted
    /// since is created again. Throws if it is not this cluster's.
    func own(_ name: String, of record: ClusterRecord) async throws(OperatorError) -> Object? {
        let before = entries.withLock { $0[name] }
        guard let found = try await read(name, retryAfter: Self.lifetime) else {
            guard let last = before?.object, last.label(MetadataKey.uid) == record.uid else {
                return nil
            }
            // If the write fails, the next call must still know the content.
            entries.withLock { $0[name] = before }
            return try await write(last["data"], to: name, replacing: nil, record)
        }
        if found.label(MetadataKey.uid) == record.uid { return found }
        throw OperatorError(foreign: .secrets, name, uid: record.uid)
    }

    /// Gives the Secrets that have been read the spec's labels and annotations.
    func updateMetadata(of record: ClusterRecord) async throws(OperatorError) {
        for secret in ClusterSecret.allCases {
            let name = secret.name(in: context.name)
            guard let known = entries.withLock({ $0[name]?.object }),
                known.label(MetadataKey.uid) == record.uid
            else { continue }
            var labeled = known
            CommonMetadata.keeping(record.accepted.spec).apply(to: &labeled)
            if labeled == known { continue }
            _ = try await write(known["data"], to: name, replacing: labeled, record)
        }
    }

    /// Sets these keys, and removes those whose value is nil. Fails if the Secret has changed since
    /// it was last read or written.
    func update(
        _ name: String,
        with values: [String: String?],
        annotations: [String: String?] = [:],
        of record: ClusterRecord
    ) async throws(OperatorError) {
        let known: Object? = entries.withLock { $0[name]?.object }
        if let known, known.label(MetadataKey.uid) != record.uid {
            throw OperatorError(foreign: .secrets, name, uid: record.uid)
        }
        let old: [String: String] = known?["data"].stringFields ?? [:]
        var data = old
        for (key, text) in values { data[key] = text.map { Data($0.utf8).base64EncodedString() } }
        let changed = annotations.filter { known?.annotations[$0.key] != $0.value }
        if data == old, changed.isEmpty { return }
        _ = try await write(.strings(data), changed, to: name, replacing: known, record)
    }

    /// Deletes the Secret if it is this cluster's. Each process looks for it only once.
    func remove(_ name: String, of record: ClusterRecord) async throws(OperatorError) {
        if entries.withLock({ $0[name] == nil }) { _ = try await read(name, retryAfter: .zero) }
        guard let known = entries.withLock({ $0[name]?.object }),
            known.label(MetadataKey.uid) == record.uid
        else { return }
        let namespace = context.name.namespace
        try await requesting {
            try await context.api.delete(.secrets, namespace: namespace, name: name, uid: known.uid)
        }
        remember(nil, as: name, for: .zero)
    }

    private func write(
        _ data: Object,
        _ annotations: [String: String?] = [:],
        to name: String,
        replacing known: Object?,
        _ record: ClusterRecord
    ) async throws(OperatorError) -> Object {
        // An existing one keeps its `resourceVersion`, and metadata that others have added.
        var secret = known ?? ClusterObjects(record, owner: context.owner).keptObject(name)
        secret["data"] = data
        for (key, text) in annotations {
            secret["metadata", "annotations", key] = text.map(Object.string) ?? .null
        }
        let stored: Object
        do throws(APIError) {
            if known == nil {
                stored = try await context.api.create(.secrets, secret)
            } else {
                stored = try await context.api.update(.secrets, secret)
            }
        } catch {
            // The write may have been applied, or have lost to another.
            let now = context.clocks.monotonicNow()
            entries.withLock { $0[name]?.expiresAt = now }
            throw OperatorError(.state, error.description)
        }
        remember(stored, as: name, for: Self.lifetime)
        return stored
    }

    // MARK: - Reading

    private func read(_ name: String, retryAfter: Duration) async throws(OperatorError) -> Object? {
        let cached = entries.withLock { $0[name] }
        if let cached, context.clocks.monotonicNow() < cached.expiresAt { return cached.object }
        let object = try await context.api.read(.secrets, name, in: context.name.namespace)
        remember(object, as: name, for: object == nil ? retryAfter : Self.lifetime)
        return object
    }

    private func remember(_ object: Object?, as name: String, for lifetime: Duration) {
        let entry = Entry(object: object, expiresAt: context.clocks.monotonicNow() + lifetime)
        entries.withLock { $0[name] = entry }
    }
}

extension Object {
    static func secretData(_ files: [String: String]) -> Object {
        .strings(files.mapValues { Data($0.utf8).base64EncodedString() })
    }

    func secretText(_ key: String) -> String? {
        guard let encoded = self["data", key].stringValue, let bytes = Data(base64Encoded: encoded)
        else { return nil }
        return String(decoding: bytes, as: UTF8.self)
    }
}

extension OperatorError {
    /// An object has a name that the cluster needs, but is not the cluster's.
    init(foreign resource: APIResource, _ name: String, uid: String) {
        self.init(
            .foreign,
            "\(resource.kind) \(name) exists but lacks the label \(MetadataKey.uid)=\(uid)",
            remedy: "delete it if it is left from an earlier cluster, or rename this cluster"
        )
    }
}
