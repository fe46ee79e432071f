/// The settings of `--feature-gates`, and of the equivalent etcd 3.5 flags.
struct FeatureGates {
    private enum Stage: String {
        case alpha = "ALPHA"
        case beta = "BETA"
    }

    private struct Gate {
        let name: String
        let stage: Stage
        /// The equivalent etcd 3.5 flag, if it has an effect here.
        var oldFlag: String?
        /// Whether etcd-member implements the gate.
        var hasEffect = false
    }

    /// etcd's feature gates, up to 3.7.
    private static let known: [Gate] = [
        Gate(
            name: "CompactHashCheck",
            stage: .alpha,
            oldFlag: "experimental-compact-hash-check-enabled",
            hasEffect: true
        ),
        Gate(name: "FastLeaseKeepAlive", stage: .beta),
        Gate(
            name: "InitialCorruptCheck",
            stage: .alpha,
            oldFlag: "experimental-initial-corrupt-check",
            hasEffect: true
        ),
        Gate(
            name: "LeaseCheckpoint",
            stage: .alpha,
            oldFlag: "experimental-enable-lease-checkpoint",
            hasEffect: true
        ),
        Gate(
            name: "LeaseCheckpointPersist",
            stage: .alpha,
            oldFlag: "experimental-enable-lease-checkpoint-persist",
            hasEffect: true
        ),
        Gate(name: "PriorityRequest", stage: .alpha, hasEffect: true),
        Gate(name: "SetMemberLocalAddr", stage: .alpha),
        Gate(name: "StopGRPCServiceOnDefrag", stage: .alpha),
        Gate(name: "TxnModeWriteWithSharedBuffer", stage: .beta),
    ]

    private var values: [String: Bool] = [:]
    /// Lines to log at start.
    private(set) var warnings: [String] = []

    init(_ flags: FlagParser) throws(Fatal) {
        try read(flags.value("feature-gates"))
        for gate in Self.known {
            guard let old = gate.oldFlag, flags.isGiven(old) else { continue }
            if values[gate.name] != nil {
                throw .invalidFlags(
                    "cannot specify both flags: --\(old) and --feature-gates=\(gate.name)=...",
                    "use only --feature-gates"
                )
            }
            values[gate.name] = FlagValue.boolean(flags.value(old))
        }
    }

    /// Whether a gate is on. `AllAlpha` and `AllBeta` set the default for their stage.
    func isOn(_ name: String) -> Bool {
        guard let gate = Self.known.first(where: { $0.name == name }) else { return false }
        switch gate.stage {
        case .alpha: return values[name] ?? values["AllAlpha"] ?? false
        case .beta: return values[name] ?? values["AllBeta"] ?? true
        }
    }

    /// The gates that have an effect here.
    var effective: [(name: String, stage: String, isOn: Bool)] {
        Self.known.filter(\.hasEffect).map { ($0.name, $0.stage.rawValue, isOn($0.name)) }
    }

    private mutating func read(_ text: String) throws(Fatal) {
        for item in text.split(separator: ",") {
            let parts = item.split(separator: "=", maxSplits: 1).map {
                String($0.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed())
            }
            let name = parts.first ?? ""
            guard parts.count == 2 else {
                throw .invalidFlags("missing bool value for \(name)", "use \(name)=true")
            }
            guard let value = FlagValue.boolean(parts[1]) else {
                throw .invalidFlags("invalid value of \(name): \(parts[1])", "use true or false")
            }
            let gate = Self.known.first { $0.name == name }
            guard gate != nil || name == "AllAlpha" || name == "AllBeta" else {
                throw .invalidFlags(
                    "unrecognized feature gate: \(name)",
                    "known feature gates: " + Self.known.map(\.name).joined(separator: ", ")
                )
            }
            values[name] = value
            if gate?.hasEffect == false {
                warnings.append("feature gate \(name) has no effect in etcd-member")
            }
        }
    }
}
