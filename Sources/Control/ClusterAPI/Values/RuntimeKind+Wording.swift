/// The words that differ between the runtimes. Jobs and agents run the same code on both, and take
/// these when they write a message, so no message is rewritten later.
extension RuntimeKind {
    /// The runtime of a process with this environment. The operator sets POD_UID in the Pods of its
    /// agents, and jobs inherit it.
    package init(environment: (String) -> String?) {
        self = environment("POD_UID") == nil ? .machine : .kubernetes
    }

    /// What a user types before a verb.
    package var cliName: String { self == .machine ? "etcd-operator" : "kubectl etcd-operator" }

    /// Where the operator and its state are.
    package var site: String { self == .machine ? "this machine" : "this installation" }

    package var elsewhere: String {
        self == .machine
            ? "on another machine or from another state directory" : "by another installation"
    }

    /// The clock by which a job signs its requests.
    package var clock: String {
        self == .machine
            ? "this machine's clock (`timedatectl set-ntp true`)"
            : "the clock of the work Pod's node"
    }

    /// The spec field that names a secret.
    ///
    /// - Parameter stem: The field without `File` or `SecretRef`, such as `s3.credentials`.
    package func field(_ stem: String) -> String {
        stem + (self == .machine ? "File" : "SecretRef")
    }

    /// The file or the Secret that a field names.
    package func holder(of stem: String) -> String {
        "the \(self == .machine ? "file" : "Secret") named by \(field(stem))"
    }

    /// The subject of a message about a secret's content. In a Pod, `path` is only a copy.
    package func secret(at path: String, of stem: String) -> String {
        self == .machine ? path : holder(of: stem)
    }

    /// What supplies S3 credentials if the spec names none.
    package var ambientS3Credentials: String {
        self == .machine
            ? "the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
            : "spec.backup.serviceAccountName"
    }

    /// After a connection has timed out.
    package var admitConnections: String {
        self == .machine
            ? "check that no firewall drops connections to that port"
            : "check that NetworkPolicies allow that port (see spec.networkPolicy)"
    }

    // MARK: - Advice about disks

    package var freeSpace: String {
        self == .machine
            ? "free up space on its file system"
            : "expand the PVC that holds it (for a member, raise spec.storage.size)"
    }

    /// On one machine, `AccessAdvice` often knows better.
    package var grantAccess: String {
        self == .machine
            ? "make it readable and writable for this user"
            : "check runAsUser and fsGroup in spec.pod.securityContext"
    }

    package var mountStoreWritable: String {
        self == .machine
            ? "check how it is mounted; a systemd service needs it in ReadWritePaths="
            : "check that the store's PVC and its volume allow writing"
    }

    package var createStoreDirectory: String {
        guard self == .machine else { return mountStoreWritable }
        return "create the directory for the operator's user; with the systemd service, also add "
            + "it to ReadWritePaths=, or use /var/lib/etcd-operator/backups instead"
    }
}
