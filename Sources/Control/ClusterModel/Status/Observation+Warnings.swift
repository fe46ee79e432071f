import ClusterAPI

extension Observation {
    /// For `status.warnings`: those about the spec, corrected by how the cluster runs.
    var warnings: [String] {
        var warnings = specWarnings
        if auth?.isEnabled == true, spec.auth.enabled == nil {
            warnings.removeAll { $0.contains(EtcdCluster.openAccessWarning) }
            // Without root's password, neither edit could take effect.
            if !spec.auth.hasCredentials, lockout == nil {
                warnings.append(
                    "authentication is on, although the spec does not ask for it; set "
                        + "spec.auth.enabled to true to keep it, or to false to turn it off"
                )
            }
        }
        warnings += auth?.warnings ?? []
        if let refusal = StandbyView(self)?.refusedRestore { warnings.append(refusal) }
        if case .read(let record) = record, let spent = record.spentRestoreWarning {
            warnings.append(spent)
        }
        if let successionWarning { warnings.append(successionWarning) }
        if case .read(let record) = record, let removals = record.repeatedRemovals(at: now.wall) {
            warnings.append(removals)
        }
        if let storageClassWarning { warnings.append(storageClassWarning) }
        if let room = backups?.roomWarning { warnings.append(room) }
        warnings += leftoverWarnings
        if let keys = backups?.keyWarning { warnings.append(keys) }
        if let plain = backups?.unencrypted {
            warnings.append(advised(plain, .deleteUnencryptedBackups))
        }
        if let stopNote { warnings.append(stopNote.message) }
        if !usersInDoubt.isEmpty {
            warnings.append(
                "users without a valid declaration keep their access while a spec file is invalid, "
                    + "empty or missing: \(usersInDoubt.joined(separator: ", "))"
            )
        }
        if let loss = certificates?.loss { warnings.append(loss) }
        return warnings + (certificates?.clients.warnings ?? [])
    }
}
