/// A validation rule that a single field's type cannot express, usually involving two fields.
struct SpecRule<Kind: Resource>: Sendable {
    struct Subject {
        let resource: Kind
        /// The fields and groups that the manifest sets explicitly.
        let present: Set<FieldPath>

        func has(_ path: String) -> Bool { present.contains(FieldPath(parsing: path)) }
    }

    /// The rule is skipped while one of these fields has an error. The first is `path`.
    let involves: [FieldPath]
    /// The CRD validation rule; nil for a warning, which the API server cannot report.
    let cel: CELRule?
    /// Returns the problem, or nil if there is none.
    let judge: @Sendable (Subject) -> String?

    init(
        _ path: String,
        and others: [String],
        cel: CELRule?,
        judge: @escaping @Sendable (Subject) -> String?
    ) {
        involves = ([path] + others).map(FieldPath.init(parsing:))
        self.cel = cel
        self.judge = judge
    }

    /// The field at which the problem is reported.
    var path: FieldPath { involves[0] }
    var severity: SpecProblem.Severity { cel == nil ? .warning : .error }

    /// A rule that both the operator and an API server check.
    static func error(
        _ path: String,
        and others: String...,
        cel: CELRule,
        judge: @escaping @Sendable (Subject) -> String?
    ) -> SpecRule {
        SpecRule(path, and: others, cel: cel, judge: judge)
    }

    static func warning(
        _ path: String,
        and others: String...,
        judge: @escaping @Sendable (Subject) -> String?
    ) -> SpecRule {
        SpecRule(path, and: others, cel: nil, judge: judge)
    }
}

extension SpecRule.Subject where Kind == EtcdCluster {
    var cluster: EtcdCluster { resource }
}
