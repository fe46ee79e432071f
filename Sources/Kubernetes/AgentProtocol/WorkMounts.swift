package import ClusterAPI

/// What a work Pod mounts for a spec, and the spec as the jobs in that Pod read it.
///
/// The Pod runs `etcd-operator agent --work` with a member's other arguments and variables, and its
/// own name as `--member`. It sets WRITER_PLACE to "<work PVC name>/<work PVC UID>", and the
/// variables of `environment`.
///
/// Mount paths contain the names of the Secrets and the claims, so that a Pod that predates an edit
/// cannot mistake its own mounts for the new ones.
///
/// A mount is optional if jobs can do without it: it belongs to one of two stores, or to a
/// standby that is promoted.
package struct WorkMounts: Hashable, Sendable {
    /// A Secret to mount as a whole. The agent reports the keys that are missing.
    package struct Secret: Hashable, Sendable {
        package let name: String
        package let mountPath: String
        package let isOptional: Bool
    }

    package struct Claim: Hashable, Sendable {
        package let name: String
        package let mountPath: String
        /// The directories of the backup stores on it; none if only a standby reads it.
        package var directories: [String] = []
        package var isOptional = true

        package var isReadOnly: Bool { directories.isEmpty }
    }

    package static let stateVariable = "ETCD_OPERATOR_STATE_DIR"
    package static let secretsPath = "/etc/etcd-operator/secrets"
    /// In memory, so that no Secret reaches the volume.
    package static let copiesPath = "/dev/shm/etcd-operator"
    /// The jobs' `spec.auth.credentialsFile`.
    package static let userPath = copiesPath + "/etcd-user"

    /// Sorted by name, without duplicates.
    package let secrets: [Secret]
    /// In the order of the stores, without duplicates.
    package let claims: [Claim]
    /// The spec with files in place of Secrets, and directories in place of PVCs.
    package let localSpec: ClusterSpec
    package let copies: [SecretCopy]

    /// Whether an Azure store has no credentials of its own.
    package var needsAzureIdentity: Bool {
        ClusterSpec.StoreSlot.allCases.contains { slot in
            guard let azure = localSpec[store: slot].azure else { return false }
            return azure.credentialsFile == nil
        }
    }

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
        func file(
            _ name: String,
            _ reference: ClusterSpec.Backup.SecretRef?,
            in field: String,
            service: ClusterSpec.Backup.Service? = nil,
            isOptional: Bool
        ) -> String? {
            guard let reference else { return nil }
            let copy = SecretCopy(
                reference: reference,
                mountPath: "\(secretsPath)/\(reference.name)",
                path: "\(copiesPath)/\(name)",
                field: field,
                service: service,
                isOptional: isOptional
            )
            copies.append(copy)
            return copy.path
        }
        var local = spec
        let isPromoted = spec.standby?.promote == true
        let hasStore = spec.backup.store.isThere
        if hasStore || spec.standbyUsesBackupKeys {
            let keys = file(
                "keys",
                spec.backup.keySecretRef,
                in: "spec.backup.encryption",
                isOptional: !hasStore && isPromoted
            )
            local.backup.keyFile = keys ?? spec.backup.keyFile
        }
        local.backup.keySecretRef = nil
        if let keys = file(
            "standby-keys",
            spec.standby?.keySecretRef,
            in: "spec.standby.encryption",
            isOptional: isPromoted
        ) {
            local.standby?.keyFile = keys
            local.standby?.keySecretRef = nil
        }
        var claims: [Claim] = []
        for slot in ClusterSpec.StoreSlot.allCases {
            var store = spec[store: slot]
            let isPair = (slot.isStandby ? spec.standbySource : spec.backup)?.secondary.store
                .isThere
            let isOptional = isPair == true || slot.isStandby && isPromoted
            for service in ClusterSpec.Backup.Service.allCases {
                guard var access = store[service: service] else { continue }
                func storeFile(_ name: String, _ secret: ClusterSpec.Backup.SecretRef?) -> String? {
                    let name = slot == .primary ? name : "\(slot.rawValue)-\(name)"
                    return file(
                        name,
                        secret,
                        in: slot.path,
                        service: service,
                        isOptional: isOptional
                    )
                }
                let ca = storeFile("ca.crt", access.caSecretRef)
                let credentials = storeFile("credentials", access.credentialsSecretRef)
                access.caFile = ca ?? access.caFile
                access.credentialsFile = credentials ?? access.credentialsFile
                access.caSecretRef = nil
                access.credentialsSecretRef = nil
                store[service: service] = access
            }
            if let pvc = store.pvc {
                let mount = "/mnt/\(pvc.claimName)"
                let parts: [String] = (pvc.path ?? "").split(separator: "/").map { String($0) }
                let directory = ([mount] + parts).joined(separator: "/")
                store.folder = directory
                store.pvc = nil
                let index = claims.firstIndex { $0.name == pvc.claimName } ?? claims.count
                if index == claims.count {
                    claims.append(Claim(name: pvc.claimName, mountPath: mount))
                }
                if !slot.isStandby { claims[index].directories.append(directory) }
                if !isOptional { claims[index].isOptional = false }
            }
            local[store: slot] = store
        }
        self.claims = claims
        if spec.auth.credentialsSecretRef != nil {
            local.auth.credentialsFile = Self.userPath
            local.auth.credentialsSecretRef = nil
        }
        localSpec = local
        self.copies = copies
        let names = Set(copies.map(\.reference.name)).sorted()
        let required = Set(copies.filter { !$0.isOptional }.map(\.reference.name))
        secrets = names.map {
            Secret(name: $0, mountPath: "\(secretsPath)/\($0)", isOptional: !required.contains($0))
        }
    }
}
