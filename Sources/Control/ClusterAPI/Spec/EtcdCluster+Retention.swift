extension EtcdCluster {
    static func retentionFields(isSecondary: Bool) -> [SchemaField<EtcdCluster>] {
        let path = retentionPath(isSecondary: isSecondary)
        return [
            .choice(
                "\(path).policy",
                \.spec.backup[retentionOfSecondary: isSecondary].policy,
                "Retention policy. Exponential keeps the latest backup from each of the last 24 "
                    + "hours, 7 days and 4 weeks. KeepLast keeps the number of backups set in "
                    + "keepLast. Window keeps all backups needed to cover the period set in window."
            ),
            .integer(
                "\(path).keepLast",
                \.spec.backup[retentionOfSecondary: isSecondary].keepLast,
                in: 3...10_000,
                "Number of newest backups to keep, in addition to those that the policy keeps. "
                    + "Policy Window ignores the default value."
            ),
            .duration(
                "\(path).window",
                \.spec.backup[retentionOfSecondary: isSecondary].window,
                in: .seconds(3600)...(.seconds(3650 * 86_400)),
                "How long to keep backups, in addition to those that the policy keeps. Policies "
                    + "other than Window ignore the default value; 30d without a policy selects "
                    + "Window."
            ),
        ]
    }

    /// Warns only about default values, which a stored spec cannot tell from omitted fields. Other
    /// values of keepLast and window add to any policy.
    static func retentionRules(isSecondary: Bool) -> [SpecRule<EtcdCluster>] {
        let path = retentionPath(isSecondary: isSecondary)
        let policy = "\(path).policy"
        let defaults = ClusterSpec.Backup.Retention()
        return [
            ignored("\(path).keepLast", dependingOn: [policy]) { subject in
                let retention = subject.cluster.spec.backup[retentionOfSecondary: isSecondary]
                let isIgnored = retention.keepLast == defaults.keepLast
                return isIgnored && retention.policy == .window
                    ? unless(policy, is: "KeepLast") : nil
            },
            ignored("\(path).window", dependingOn: [policy]) { subject in
                let retention = subject.cluster.spec.backup[retentionOfSecondary: isSecondary]
                let isIgnored = retention.window == defaults.window
                return isIgnored && retention.policy != .window ? unless(policy, is: "Window") : nil
            },
        ]
    }

    mutating func inferRetentionPolicy(isSet: (_ path: String) -> Bool) {
        // Retention cannot tell `window: 30d` from an unset window. Policy Window keeps those 30
        // days, which include everything that the default policy keeps.
        for isSecondary in [false, true] {
            let path = Self.retentionPath(isSecondary: isSecondary)
            let window = spec.backup[retentionOfSecondary: isSecondary].window
            guard isSet("\(path).window"), !isSet("\(path).policy"),
                window == ClusterSpec.Backup.Retention().window
            else { continue }
            spec.backup[retentionOfSecondary: isSecondary].policy = .window
        }
    }

    /// The default backups need a store, and the default log covers a window that the user chose.
    mutating func inferBackups(isSet: (_ path: String) -> Bool) {
        let backup = spec.backup
        guard backup.store.isThere else {
            if !isSet(Self.schedulePath) { spec.backup.schedule = nil }
            if !isSet(Self.continuousPath) { spec.backup.continuous.isEnabled = false }
            if !isSet(Self.logWindowPath) { spec.backup.continuous.window = .zero }
            return
        }
        guard !isSet(Self.logWindowPath), backup.continuous.window > .zero else { return }
        var window: Duration = backup.retention.chosenWindow ?? backup.continuous.window
        if let second = backup.secondary.retention.chosenWindow { window = max(window, second) }
        spec.backup.continuous.window = max(window, ClusterSpec.Backup.Continuous.shortestWindow)
    }

    private static func retentionPath(isSecondary: Bool) -> String {
        isSecondary ? "spec.backup.secondary.retention" : "spec.backup.retention"
    }
}

extension ClusterSpec.Backup.Retention {
    /// Nil if `window` has its default value and no effect.
    package var chosenWindow: Duration? {
        policy == .window || window != Self().window ? window : nil
    }
}

extension ClusterSpec.Backup {
    fileprivate subscript(retentionOfSecondary isSecondary: Bool) -> Retention {
        get { isSecondary ? secondary.retention : retention }
        set { if isSecondary { secondary.retention = newValue } else { retention = newValue } }
    }
}
