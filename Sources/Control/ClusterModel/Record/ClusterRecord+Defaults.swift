package import ClusterAPI

extension ClusterRecord {
    /// A declaration as this cluster takes it: the fields that it omits have the recorded defaults.
    /// Throws if it is invalid with those, even if it is valid with the current ones.
    ///
    /// - Parameters:
    ///   - declared: Decoded with the current defaults.
    ///   - decode: Decodes it again with other defaults; nil if its source is gone.
    package func resolve(
        _ declared: EtcdCluster,
        decode: (_ defaults: EtcdCluster) -> Decoded<EtcdCluster>?
    ) throws(SpecProblem) -> EtcdCluster {
        var wanted = declared
        if defaults.spec != ClusterDefaults.current.spec, let decoded = decode(defaults.resource) {
            guard let resource = decoded.resource else { throw decoded.errors[0] }
            wanted.spec = resource.spec
        }
        if ignoresSecurityContext(of: wanted.spec) { wanted.spec.pod.securityContext = nil }
        return wanted.succeeding(accepted).keepingCompatibility(of: self)
    }

    package func ignoresSecurityContext(of spec: ClusterSpec) -> Bool {
        !defaults.honorsEmptySecurityContext && spec.pod.securityContext?.fields.isEmpty == true
    }
}
