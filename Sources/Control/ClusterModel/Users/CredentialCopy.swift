package import ClusterAPI

/// A Secret in another namespace that holds a copy of one EtcdUser's credentials.
///
/// Both sides must agree: the EtcdUser names the namespace, and the Secret names the EtcdUser. No
/// object owns a copy, so the record remembers each from before it is filled until it is emptied.
package struct CredentialCopy: Hashable, Comparable, Sendable, Codable {
    package let namespace: String
    package let secret: String
    /// The EtcdUser's `metadata.name`.
    package let user: String

    /// The annotation by which a namespace consents.
    package static let consentKey = "etcd-operator.dev/copy-of"

    package init(namespace: String, secret: String, user: String) {
        self.namespace = namespace
        self.secret = secret
        self.user = user
    }

    /// The value of `consentKey`. No part of it can contain a slash.
    package func consent(to cluster: ClusterName) -> String {
        "\(cluster.namespace)/\(cluster.name)/\(user)"
    }

    /// It says the same whether or not a Secret exists, which the EtcdUser's author may not know.
    package func request(forConsentTo cluster: ClusterName) -> String {
        let target = "\(secret) -n \(namespace)"
        return "namespace \(namespace) must consent with an empty Secret: `kubectl create secret "
            + "generic \(target) && kubectl annotate secret \(target) "
            + "\(Self.consentKey)=\(consent(to: cluster))`; if it has already made one, that "
            + "annotation is missing or different, and needs --overwrite"
    }

    package static func < (left: Self, right: Self) -> Bool {
        (left.namespace, left.secret, left.user) < (right.namespace, right.secret, right.user)
    }
}

extension UserResource {
    /// The copies that it asks for. Its own namespace has the Secret itself.
    package var copies: [CredentialCopy] {
        spec.secretNamespaces.filter { $0 != metadata.namespace }.map {
            CredentialCopy(namespace: $0, secret: secretName, user: metadata.name)
        }
    }
}

extension DeclaredUsers {
    /// Nothing asks for the copy any more. A mistake in an EtcdUser empties none of its copies.
    package func isObsolete(_ copy: CredentialCopy) -> Bool {
        isComplete
            && !all.contains { user in
                user.metadata.name == copy.user
                    && (user.rejection != nil || user.copies.contains(copy))
            }
    }

    /// The copies that the record must remember, sorted.
    func copies(remembering known: [CredentialCopy]) -> [CredentialCopy] {
        let kept = known.filter { !emptiedCopies.contains($0) || !isObsolete($0) }
        return Set(kept).union(consentedCopies.filter { !isObsolete($0) }).sorted()
    }
}
