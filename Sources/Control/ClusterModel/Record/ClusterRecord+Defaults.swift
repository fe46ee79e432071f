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
            let decoded = isAsNew || declared.spec.isExternal ? new : decode(own.resource) ?? new
            guard let resource = decoded.resource else { throw decoded.errors[0] }
            (wanted.spec, warnings) = (resource.spec, decoded.warnings)
            if !keepsTLS { tls = wanted.spec.tls }
        }
        if ignoresSecurityContext(of: wanted.spec) { wanted.spec.pod.securityContext = nil }
        let cluster = wanted.succeeding(accepted).keepingCompatibility(of: self)
        return ResolvedSpec(cluster: cluster, defaultTLS: tls, warnings: warnings)
    }

    /// A standby takes only its source's TLS, and only once.
    mutating func takeOver(_ found: InheritedMetadata) {
        if !activity.isStandby {
            defaults = found.defaults ?? .current
        } else if inheritance?.defaults == nil, defaults.spec.tls.isEnabled,
            let source = found.defaults
        {
            defaults.spec.tls = source.spec.tls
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
        }
        return found.defaults == record.inheritance?.defaults ? nil : found
    }
}
