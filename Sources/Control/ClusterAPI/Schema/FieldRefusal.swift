/// A known field that is rejected or ignored.
package struct FieldRefusal: Sendable {
    package let path: FieldPath
    let severity: SpecProblem.Severity
    package let message: String

    init(_ path: String, severity: SpecProblem.Severity = .error, _ message: String) {
        self.path = FieldPath(parsing: path)
        self.severity = severity
        self.message = message
    }

    /// Fields that are planned but not implemented in this version.
    static func later(_ paths: String...) -> [FieldRefusal] {
        paths.map {
            FieldRefusal($0, "not supported yet by this version of etcd-operator; remove it")
        }
    }

    /// Fields set by the operator or the API server. They only warn, so that a printed resource can
    /// be applied again.
    private static let written =
        [
            "status", "metadata.generation", "metadata.uid", "metadata.resourceVersion",
            "metadata.creationTimestamp", "metadata.managedFields",
        ].map {
            FieldRefusal(
                $0,
                severity: .warning,
                "is set by the operator; the value in the file is ignored"
            )
        }

    /// Found in objects that were exported from Kubernetes.
    private static let exported =
        [
            "metadata.finalizers", "metadata.ownerReferences", "metadata.generateName",
            "metadata.selfLink", "metadata.deletionTimestamp",
            "metadata.deletionGracePeriodSeconds",
        ].map { FieldRefusal($0, severity: .warning, "has no effect outside Kubernetes") }

    static let common = written + exported
}
