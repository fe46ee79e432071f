/// A rule about a value that one field's type cannot express, most often about two fields.
struct SpecRule<Kind: Resource>: Sendable {
    /// What a rule may look at.
    struct Subject {
        let resource: Kind
        /// The fields and groups that the text contains.
        let present: Set<FieldPath>

        func has(_ path: String) -> Bool { present.contains(FieldPath(parsing: path)) }
    }

    let severity: SpecProblem.Severity
    /// Where the problem is reported.
    let path: FieldPath
    /// The rule is not asked while one of these is itself wrong.
    let involves: [FieldPath]
    /// The same for an API server, which knows no warnings: nil for those.
    let cel: CELRule?
    /// The problem, nil when there is none.
    let judge: @Sendable (Subject) -> String?

    /// A rule that exists twice, once for each who checks it.
    static func error(
        _ path: String,
        and others: String...,
        cel: CELRule,
        judge: @escaping @Sendable (Subject) -> String?
    ) -> SpecRule {
        let involved = ([path] + others).map(FieldPath.init(parsing:))
        return SpecRule(
            severity: .error,
            path: involved[0],
            involves: involved,
            cel: cel,
            judge: judge
        )
    }

    static func warning(
        _ path: String,
        and others: String...,
        judge: @escaping @Sendable (Subject) -> String?
    ) -> SpecRule {
        let involved = ([path] + others).map(FieldPath.init(parsing:))
        return SpecRule(
            severity: .warning,
            path: involved[0],
            involves: involved,
            cel: nil,
            judge: judge
        )
    }
}

extension SpecRule.Subject where Kind == EtcdCluster {
    var cluster: EtcdCluster { resource }
}
