package import ClusterAPI

extension CommandFailure {
    /// The refusal of a command that needs members that the operator runs.
    ///
    /// - Parameter action: Precedes the cluster's name, such as `scale`.
    package init(cannot action: String, external name: ClusterName, remedy: String) {
        self.init(
            .unsafe,
            "cannot \(action) \(name.argument): it is an external etcd, which the operator only "
                + "backs up",
            remedy: remedy
        )
    }
}

extension EtcdCluster {
    /// Throws if the etcd is external.
    package func checkManaged(
        to action: String,
        remedy: String = "use the tool that runs it"
    ) throws {
        if spec.isExternal { throw CommandFailure(cannot: action, external: name, remedy: remedy) }
    }
}
