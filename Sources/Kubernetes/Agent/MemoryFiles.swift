import Controller
import Credentials
import Machine
import Storage

/// The content of a file with a key or a password.
package struct SecretText: Hashable, Sendable, Codable, Redacted {
    package let text: String

    package init(_ text: String) {
        self.text = text
    }
}

/// What the work Pod's jobs connect to members with. A nil field keeps what the agent has, so that
/// jobs go on working while the operator cannot read a Secret.
package struct JobCredentials: Hashable, Sendable, Codable {
    /// The CAs by which clients verify members, as PEM.
    package var authorities: String?
    /// The operator's client certificate and its key, as PEM.
    package var identity: SecretText?
    /// `RootUsers.file`.
    package var rootUsers: SecretText?
    /// `NAME:PASSWORD` from `spec.auth.credentialsSecretRef`.
    package var user: SecretText?

    package init() {}
}

/// Keys and passwords in a Pod's shared memory, which outlives a container and reaches no volume.
struct MemoryFiles: Sendable {
    /// The jobs' `spec.auth.credentialsFile`.
    static let userPath = WorkMounts.copiesPath + "/etcd-user"

    let directory: ClusterDirectory

    private var disk: any Disk { directory.disk }

    func store(_ credentials: JobCredentials) throws(OperatorError) {
        let pki = directory.certificates
        if let text = credentials.authorities {
            try store(text, as: "members-ca.crt", linkedFrom: pki.operatorAuthorities)
        }
        if let identity = credentials.identity {
            try store(identity.text, as: "operator.pem", linkedFrom: pki.operatorIdentity)
        }
        if let users = credentials.rootUsers { try store(rootUsers: users) }
        if let user = credentials.user { try disk.update(Self.userPath, to: Array(user.text.utf8)) }
    }

    /// Jobs log in with this file, and a seed is restored with it.
    func store(rootUsers: SecretText) throws(OperatorError) {
        try store(rootUsers.text, as: "root-users", linkedFrom: directory.passwords.path)
    }

    /// A failure leaves the file until the Pod ends, which is no reason to fail a recovery.
    func removeRootUsers() {
        try? disk.removeAll(WorkMounts.copiesPath + "/root-users")
    }

    /// - Parameter path: Where a state directory has this file.
    private func store(
        _ text: String,
        as name: String,
        linkedFrom path: String
    ) throws(OperatorError) {
        let target = "\(WorkMounts.copiesPath)/\(name)"
        try disk.update(target, to: Array(text.utf8))
        try onDisk { () throws(DiskError) in
            if try disk.target(of: path) == target { return }
            try disk.createDirectory(path.parent)
            try disk.removeAll(path)
            try disk.link(path, to: target)
        }
    }
}
