/// A spec change to a running cluster, with the observed state needed to validate it. A valid spec
/// may still be unreachable from the current state.
package struct Transition: Hashable, Sendable {
    package var old: ClusterSpec
    package var new: ClusterSpec
    /// The versions that the members report. Members that have never served are omitted.
    package var running: [EtcdVersion]
    /// The engine binary as now installed. Nil if it was not checked, because the members keep
    /// their current copy.
    package var program: Program?
    /// The size of the largest database, in bytes; nil if unknown.
    package var dbSize: Int64?
    /// Whether a rollout will follow, which can lower the cluster version first.
    package var allowsDowngrade = false

    package enum Program: Hashable, Sendable {
        case version(EtcdVersion)
        /// The reason why the binary cannot be used.
        case unusable(String)
    }

    package init(
        from old: ClusterSpec,
        to new: ClusterSpec,
        running: [EtcdVersion] = [],
        program: Program? = nil,
        dbSize: Int64? = nil
    ) {
        self.old = old
        self.new = new
        self.running = running
        self.program = program
        self.dbSize = dbSize
    }
}

extension ClusterSpec {
    package var isEmbedded: Bool { if case .embedded = engine { true } else { false } }

    /// The release that embedded members announce; nil for upstream etcd.
    package var embeddedVersion: EtcdVersion? {
        guard case .embedded(let compatibility) = engine else { return nil }
        return EtcdVersion(compatibility: compatibility)
    }

    /// Whether moving from `other` to this spec gives members the currently installed binary.
    /// Otherwise they keep their own copy, so that a restart never upgrades a member by accident.
    package func renewsProgram(of other: ClusterSpec) -> Bool {
        engine != other.engine || restartedAt != other.restartedAt || image != other.image
    }
}

/// A rule that rejects an edit of a running cluster even though the new spec is valid.
package struct TransitionRule: Sendable {
    /// The field or group that is at fault.
    package let path: FieldPath
    /// The condition, phrased to follow the word "Refused".
    package let summary: String
    /// Returns the error message, or nil if the edit is allowed.
    let judge: @Sendable (Transition) -> String?

    init(_ path: String, _ summary: String, judge: @escaping @Sendable (Transition) -> String?) {
        self.path = FieldPath(parsing: path)
        self.summary = summary
        self.judge = judge
    }
}

extension Schema {
    /// The errors that prevent a running cluster from accepting a spec change, in field order.
    package func problems(of transition: Transition) -> [SpecProblem] {
        transitions.compactMap { rule in
            rule.judge(transition).map {
                SpecProblem(
                    severity: .error,
                    path: rule.path.description,
                    message: $0,
                    mark: nil
                )
            }
        }
    }
}

extension EtcdCluster {
    /// The transition rules, shared by the planner, `explain` and the documentation.
    static let transitions: [TransitionRule] = [
        TransitionRule(
            "spec.engine",
            "if the binary cannot be run or does not report its etcd version"
        ) { transition in
            guard case .unusable(let why)? = transition.program else { return nil }
            return why
        },
        TransitionRule(
            "spec.engine",
            "if the change skips an etcd minor version, or upgrades to 3.6 while a member is older "
                + "than 3.5.26, or to 3.7 while one is older than 3.6.11"
        ) { transition in
            guard case .version(let version)? = transition.program else { return nil }
            return VersionTable.hindrance(
                from: transition.running,
                to: version,
                isEmbedded: transition.new.isEmbedded
            )
        },
        TransitionRule(
            "spec.engine",
            "if the change downgrades to etcd 3.4, or downgrades during an adoption, together with "
                + "a change of spec.engine.type, or with upstream etcd on ephemeral storage"
        ) { transition in
            guard case .version(let version)? = transition.program else { return nil }
            return VersionTable.downgradeProblem(to: version, in: transition)
        },
        TransitionRule(
            "spec.engine.etcd.version",
            "if the binary reports a different version"
        ) { transition in
            guard case .version(let found)? = transition.program else { return nil }
            return transition.new.hindrance(of: found)
        },
        TransitionRule(
            "spec.tls.client.allowPlaintext",
            "if the members run an upstream etcd older than 3.4.25 or 3.5.8"
        ) { transition in
            var version = transition.running.min()
            if case .version(let found)? = transition.program { version = found }
            return version.flatMap { transition.new.plaintextProblem(with: $0) }
        },
        TransitionRule(
            "spec.storage.quota",
            "if a member's database has already reached the new quota, because the cluster would "
                + "reject writes"
        ) { transition in
            let (old, new) = (transition.old.storage.quota, transition.new.storage.quota)
            guard new < old, let size = transition.dbSize, size >= new.bytes else { return nil }
            return "the database is already \(Quantity(bytes: size).rounded), so a quota of \(new) "
                + "would block writes; compact and defragment first"
        },
        TransitionRule("spec.storage.ephemeral", "once the cluster exists") { transition in
            if transition.old.storage.isEphemeral == transition.new.storage.isEphemeral {
                return nil
            }
            return "cannot be changed; create another cluster, and restore a backup into it"
        },
        externalTransition,
    ]
}

extension ClusterSpec {
    /// The error if the binary's version does not match the spec; nil if it does.
    package func hindrance(of found: EtcdVersion) -> String? {
        guard case .etcd(let wanted?, let binary, _) = engine, !found.isMatched(by: wanted) else {
            return nil
        }
        return "\(binary) is \(found), not \(wanted); install that version, or correct "
            + "spec.engine.etcd.version or spec.engine.etcd.binary"
    }
}
