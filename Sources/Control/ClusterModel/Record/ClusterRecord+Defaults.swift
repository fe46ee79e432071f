package import ClusterAPI

/// A declaration as an existing cluster takes it.
package struct ResolvedSpec: Sendable {
    package var cluster: EtcdCluster
    /// The cluster's `defaults.spec.tls` once it has accepted this.
    package let defaultTLS: ClusterSpec.TLS
    /// Of the declaration with the cluster's defaults; empty if its source is gone.
    package var warnings: [SpecProblem] = []
}

extension ClusterRecord {
    /// Gives the fields that a declaration omits the recorded defaults. Throws if it is invalid
    /// with those, even if it is valid for a new cluster.
    ///
    /// - Parameters:
    ///   - declared: Decoded for a new cluster, or the last accepted spec if the source is gone.
    ///   - decode: Decodes the source with these defaults, or as new for nil. Nil if it is gone.
    package func resolve(
        _ declared: EtcdCluster,
        decode: (_ defaults: EtcdCluster?) -> Decoded<EtcdCluster>?
    ) throws(SpecProblem) -> ResolvedSpec {
        var (wanted, tls, warnings) = (declared, defaults.spec.tls, [SpecProblem]())
        if let new = decode(nil) {
            // An adoption replaces a planned cluster, and brings its own mode.
            let isReplaced = !activity.hasStarted && declared.spec.adopt != nil
            let keepsTLS = !new.states("spec.tls.mode") && !isReplaced
            var own = defaults
            if !keepsTLS { own.spec.tls = ClusterDefaults.current.spec.tls }
            let isCurrent = own.spec == ClusterDefaults.current.spec
            let isAsNew = isCurrent && (!keepsTLS || declared.spec.tls.mode == tls.mode)
            if isReplaced { own.spec.tls.mode = declared.spec.tls.mode }
            let pinned = declared.spec.isExternal ? own.externalResource : own.resource
            let decoded = isAsNew ? new : decode(pinned) ?? new
            guard let resource = decoded.resource else { throw decoded.errors[0] }
            (wanted.spec, warnings) = (resource.spec, decoded.warnings)
            if let lack = advice(on: wanted.spec.backup, in: new) { warnings.append(lack) }
            if !keepsTLS { tls = wanted.spec.tls }
        }
        if ignoresSecurityContext(of: wanted.spec) { wanted.spec.pod.securityContext = nil }
        let cluster = wanted.succeeding(accepted).keepingCompatibility(of: self)
        return ResolvedSpec(cluster: cluster, defaultTLS: tls, warnings: warnings)
    }

    /// Names the lines that a cluster lacks to save every write, unless its user has chosen that.
    private func advice(on backup: ClusterSpec.Backup, in source: Decoded<EtcdCluster>)
        -> SpecProblem?
    {
        guard backup.store.isThere, !backup.continuous.isEnabled, backup.objectives.rpo == .zero
        else { return nil }
        func isChosen(_ path: String) -> Bool {
            defaults.trustsStatedBackups && source.states(path)
        }
        var lines: [String] = []
        if backup.schedule == nil, !isChosen(EtcdCluster.schedulePath) {
            lines.append("`schedule: \"@hourly\"`")
        }
        if !isChosen(EtcdCluster.continuousPath) { lines.append("`continuous: {enabled: true}`") }
        if lines.isEmpty { return nil }
        var message = "writes since the last full backup are not saved; add "
        if backup.schedule == nil { message = "no backups are taken automatically; add " }
        message += lines.joined(separator: " and ")
        if backup.schedule == nil { message += ", after which earlier backups can expire" }
        message += ", or set spec.backup.objectives.rpo to the loss that you accept"
        return SpecProblem(severity: .warning, path: "spec.backup", message: message, mark: nil)
    }

    /// A standby takes only its source's TLS, and its backups if it has the same name. It does so
    /// once, and only in place of the current defaults.
    mutating func takeOver(_ found: InheritedMetadata) {
        if !activity.isStandby {
            defaults = found.defaults ?? .current
        } else if inheritance?.defaults == nil, let source = found.defaults {
            if defaults.spec.tls.isEnabled { defaults.spec.tls = source.spec.tls }
            if accepted.spec.standby?.source(in: namespace) == cluster,
                defaults.spec.backup == ClusterDefaults.current.spec.backup
            {
                defaults.keepBackups(of: source.spec.backup)
            }
        }
        inheritance = found
    }

    package func ignoresSecurityContext(of spec: ClusterSpec) -> Bool {
        !defaults.honorsEmptySecurityContext && spec.pod.securityContext?.fields.isEmpty == true
    }
}

extension Observation {
    /// What a planned cluster takes over from the backups that it is about to start from, or gives
    /// back if it no longer is. Nil if nothing changes, or that is not known yet.
    func newInheritance(of record: ClusterRecord) -> InheritedMetadata? {
        guard record.activity == .planned else { return nil }
        var found = InheritedMetadata()
        if let wanted = ClusterView(record, self).wantedRestore {
            guard let prepared = fetched(for: wanted), prepared.failure == nil else { return nil }
            found.defaults = prepared.past?.defaults
            // A cluster that has run this restore before continues its own backups instead.
            if record.isCloned(by: wanted), prepared.past?.restores.contains(wanted.id) != true {
                var own: ClusterDefaults = found.defaults ?? .current
                own.spec.backup.schedule = nil
                own.spec.backup.continuous.isEnabled = false
                found.defaults = own
            }
        }
        return found.defaults == record.inheritance?.defaults ? nil : found
    }
}

extension ClusterRecord {
    /// Whether the restore reads another cluster, for which the spec may name its store.
    fileprivate func isCloned(by restore: ClusterSpec.Restore) -> Bool {
        guard let source = restore.cluster, accepted.spec.backup.store.isThere else { return false }
        return source != name && source != cluster.description
    }
}
