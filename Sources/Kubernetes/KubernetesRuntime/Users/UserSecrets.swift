package import ClusterAPI
package import Controller
import FoundationEssentials
import KubernetesAPI
package import Planning
import Synchronization

/// Keeps each user's credentials in a Secret that its EtcdUser owns.
package final class UserSecrets: UserStore {
    private let runtime: PodRuntime
    /// The last status that was written, by the EtcdUser's UID.
    private let written = Mutex<[String: UserStatus]>([:])
    /// The name of the Secret that was last read or saved, by the EtcdUser's UID.
    private let existing = Mutex<[String: String]>([:])

    package init(_ runtime: PodRuntime) {
        self.runtime = runtime
    }

    package func endpoints(of record: ClusterRecord) -> [String] {
        [record.accepted.spec.serviceURL(of: record.cluster)]
    }

    package func password(of user: UserResource) async throws(OperatorError) -> String {
        guard let reference = user.spec.password.secretKeyRef else {
            throw OperatorError(.refused, "spec.password needs a secretKeyRef")
        }
        return try await runtime.secrets.text(of: reference, field: "spec.password")
    }

    package func credentials(of user: UserResource) async throws(OperatorError) -> UserCredentials?
    {
        guard let secret = try await read(user) else { return nil }
        existing.withLock { $0[user.metadata.uid] = user.secretName }
        var files: [String: String] = [:]
        for key in secret["data"].fields.keys { files[key] = secret.secretText(key) }
        return UserCredentials(files: files, rotation: secret.annotations[MetadataKey.rotation])
    }

    package func save(_ credentials: UserCredentials, of user: UserResource)
        async throws(OperatorError)
    {
        let known = try await read(user)
        var secret = known ?? Object.named(user.secretName, in: runtime.namespace)
        CommonMetadata(try runtime.currentRecord().accepted.spec).apply(to: &secret)
        secret["metadata", "labels", MetadataKey.user] = .string(user.metadata.name)
        secret["metadata", "annotations", MetadataKey.rotation] =
            credentials.rotation.map(Object.string) ?? .null
        let owner: Object = [
            "apiVersion": .string(UserResource.apiVersion), "kind": .string(UserResource.kind),
            "name": .string(user.metadata.name), "uid": .string(user.metadata.uid),
            "controller": true,
        ]
        secret["metadata", "ownerReferences"] = [owner]
        secret["data"] = .strings(
            credentials.files.mapValues { Data($0.utf8).base64EncodedString() }
        )
        try await requesting {
            if known == nil {
                try await runtime.context.api.create(.secrets, secret)
            } else {
                try await runtime.context.api.update(.secrets, secret)
            }
        }
        existing.withLock { $0[user.metadata.uid] = user.secretName }
    }

    /// Kubernetes deletes the Secret with its owner.
    package func removeCredentials(of user: String) async throws(OperatorError) {}

    package func publish(_ users: [UserResource]) async throws(OperatorError) {
        let uids = Set(users.map(\.metadata.uid))
        written.withLock { all in all = all.filter { uids.contains($0.key) } }
        existing.withLock { all in all = all.filter { uids.contains($0.key) } }
        let secretNames = existing.withLock { $0 }
        for var user in users where user.status?.ready != nil {
            if let name = secretNames[user.metadata.uid] { user.status?.secretName = name }
            let (uid, status) = (user.metadata.uid, user.status)
            if written.withLock({ $0[uid] }) == status { continue }
            try await user.publishStatus(to: runtime.context.api)
            written.withLock { $0[uid] = status }
        }
    }

    /// Throws if the Secret is someone else's.
    private func read(_ user: UserResource) async throws(OperatorError) -> Object? {
        let name = user.secretName
        guard
            let secret = try await runtime.reader.read(.secrets, name, namespace: runtime.namespace)
        else { return nil }
        if secret.labels[MetadataKey.user] == user.metadata.name { return secret }
        throw OperatorError(
            .foreign,
            "Secret \(name) exists but lacks the label \(MetadataKey.user)=\(user.metadata.name)",
            remedy: "set spec.secretName to another name"
        )
    }
}
