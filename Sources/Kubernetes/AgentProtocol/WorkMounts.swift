package import ClusterAPI

/// What a work Pod mounts for a spec, and the spec as the jobs in that Pod read it.
///
/// The Pod runs `etcd-operator agent --work` with a member's other arguments and variables, and its
/// own name as `--member`. It sets WRITER_PLACE to "<work PVC name>/<work PVC UID>", and the
/// variables of `environment`.
///
/// Mount paths contain the names of the Secrets and the claim, so that a Pod that predates an edit
/// cannot mistake its own mounts for the new ones.
package struct WorkMounts: Hashable, Sendable {
    /// A Secret to mount as a whole. If it is optional, the agent reports what is missing.
    package struct Secret: Hashable, Sendable {
        package let name: String
        package let mountPath: String
    }

    package struct Claim: Hashable, Sendable {
        package let name: String
        package let mountPath: String
    }

    package static let stateVariable = "ETCD_OPERATOR_STATE_DIR"
    package static let secretsPath = "/etc/etcd-operator/secrets"
    /// In memory, so that no Secret reaches the volume.
    package static let copiesPath = "/dev/shm/etcd-operator"
    /// The jobs' `spec.auth.credentialsFile`.
    package static let userPath = copiesPath + "/etcd-user"

    /// Sorted by name, without duplicates.
    package let secrets: [Secret]
    package let claim: Claim?
    /// With files in place of Secrets, and a directory in place of the claim.
    package let localSpec: ClusterSpec
    package let copies: [SecretCopy]

    /// Lets the commands that a user runs in the Pod find the cluster, and write temporary files
    /// although the root is read-only.
    package static func environment(volume: String, namespace: String) -> [String: String] {
        [
            stateVariable: volume, "ETCD_OPERATOR_NAMESPACE": namespace,
            "TMPDIR": scratchPath(on: volume),
        ]
    }

    package static func scratchPath(on volume: String) -> String { volume + "/tmp" }

    package init(
        _ spec: ClusterSpec,
        secretsPath: String = WorkMounts.secretsPath,
        copiesPath: String = WorkMounts.copiesPath
    ) {
        var copies: [SecretCopy] = []
        func file(_ name: String, _ reference: ClusterSpec.Backup.SecretRef?) -> String? {
            guard let reference else { return nil }
            let path = "\(copiesPath)/\(name)"
            let mount = "\(secretsPath)/\(reference.name)"
            copies.append(SecretCopy(reference: reference, mountPath: mount, path: path))
            return path
        }
        var backup = spec.backup
        if backup.store.isThere {
            backup.keyFile = file("keys", backup.keySecretRef) ?? backup.keyFile
        }
        backup.keySecretRef = nil
        if var s3 = backup.store.s3 {
            s3.caFile = file("ca.crt", s3.caSecretRef) ?? s3.caFile
            s3.credentialsFile = file("credentials", s3.credentialsSecretRef) ?? s3.credentialsFile
            s3.caSecretRef = nil
            s3.credentialsSecretRef = nil
            backup.store.s3 = s3
        }
        if let pvc = backup.store.pvc {
            let mount = "/mnt/\(pvc.claimName)"
            let parts: [String] = (pvc.path ?? "").split(separator: "/").map { String($0) }
            backup.store.folder = ([mount] + parts).joined(separator: "/")
            backup.store.pvc = nil
            claim = Claim(name: pvc.claimName, mountPath: mount)
        } else {
            claim = nil
        }
        var local = spec
        local.backup = backup
        if spec.auth.credentialsSecretRef != nil {
            local.auth.credentialsFile = Self.userPath
            local.auth.credentialsSecretRef = nil
        }
        localSpec = local
        self.copies = copies
        let names = Set(copies.map(\.reference.name)).sorted()
        secrets = names.map { Secret(name: $0, mountPath: "\(secretsPath)/\($0)") }
    }
}
