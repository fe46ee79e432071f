/// The options of an operator's world as text, such as `duration=90000 replicas=1 wipe=20000`.
///
/// What the text does not name has its default, and other faults are off. So it describes the same
/// world after `Options.swarm` has learned to draw more.
extension Options {
    private struct Field {
        let name: String
        let read: (Options) -> String
        /// Returns false if the text is no value of the field.
        let write: (inout Options, String) -> Bool

        init<Value: LosslessStringConvertible>(
            _ name: String,
            _ path: WritableKeyPath<Options, Value>,
            accepts: @escaping (Value) -> Bool = { _ in true }
        ) {
            self.name = name
            read = { $0[keyPath: path].description }
            write = { options, text in
                guard let value = Value(text), accepts(value) else { return false }
                options[keyPath: path] = value
                return true
            }
        }

        /// The default range holds a day in milliseconds.
        init(
            _ name: String,
            _ path: WritableKeyPath<Options, Int>,
            in range: ClosedRange<Int> = 0...86_400_000
        ) {
            self.init(name, path, accepts: range.contains)
        }

        init(_ name: String, _ path: WritableKeyPath<Options, Double>) {
            self.init(name, path, accepts: (0..<1.0).contains)
        }
    }

    /// Nil for the worlds of members and of Raft.
    package var stored: String? {
        guard kind.runsOperator else { return nil }
        let defaults = cleared
        let changed = fields.filter { $0.read(self) != $0.read(defaults) }
        return changed.map { "\($0.name)=\($0.read(self))" }.joined(separator: " ")
    }

    /// Replaces all that the seed has drawn. Returns the first word that is no valid option.
    mutating func load(_ text: String) -> String? {
        self = cleared
        let fields = fields
        for word in text.split(whereSeparator: \.isWhitespace) {
            let parts: [String] = word.split(separator: "=").map { String($0) }
            guard parts.count == 2, let field = fields.first(where: { $0.name == parts[0] }),
                field.write(&self, parts[1])
            else { return String(word) }
        }
        return nil
    }

    private var cleared: Options {
        Options(kind: kind, clients: 0, keys: 0, thinking: 0, duration: 0)
    }

    private var fields: [Field] {
        let own: [Field] =
            switch kind {
            case .members, .core: []
            case .operators: Self.operatorFields
            case .kubernetes: Self.kubernetesFields
            case .sites: Self.operatorFields + Self.siteFields
            }
        let rates: [Field] = kind.faults.map { Field($0.rawValue, \.faults[$0]) }
        return [Field("duration", \.duration)] + own + rates
    }

    private static var operatorFields: [Field] {
        [
            Field("replicas", \.operators.replicas, in: 1...7),
            Field("unhealthyAfter", \.operators.unhealthyAfter),
            Field("replaceAfter", \.operators.replaceAfter),
            Field("learnerTimeout", \.operators.learnerTimeout),
            Field("quorumLossAfter", \.operators.quorumLossAfter),
            Field("hashCheck", \.operators.hashCheck),
            Field("lag", \.operators.lag),
            Field("slowest", \.operators.slowest, in: 2_000...1_000_000),
            Field("guests", \.operators.guests, in: 0...7),
            Field("asksForConsent", \.operators.asksForConsent),
            Field("usesDefaultTLS", \.operators.usesDefaultTLS),
            Field("reclaimsSpace", \.operators.reclaimsSpace),
            Field("damagesRecords", \.operators.damagesRecords),
            Field("damagesMany", \.operators.damagesMany),
            Field("hasLargeLearners", \.operators.hasLargeLearners),
            Field("receivesSlowly", \.operators.receivesSlowly),
        ]
    }

    private static var kubernetesFields: [Field] {
        [
            Field("replicas", \.kubernetes.replicas, in: 1...7),
            Field("unhealthyAfter", \.kubernetes.unhealthyAfter),
            Field("replaceAfter", \.kubernetes.replaceAfter),
            Field("quorumLossAfter", \.kubernetes.quorumLossAfter),
            Field("lag", \.kubernetes.lag),
            Field("slowest", \.kubernetes.slowest, in: 2_000...1_000_000),
            Field("hasLocalVolumes", \.kubernetes.hasLocalVolumes),
            Field("hasSpareNodes", \.kubernetes.hasSpareNodes),
            Field("hasLargeMembers", \.kubernetes.hasLargeMembers),
            Field("isUserFrugal", \.kubernetes.isUserFrugal),
            Field("convertsData", \.kubernetes.convertsData),
            Field("startsBelowFloor", \.kubernetes.startsBelowFloor),
            Field("pinsFirstImage", \.kubernetes.pinsFirstImage),
            Field("mayLoseAllData", \.kubernetes.mayLoseAllData),
            Field("originals", \.kubernetes.originals, in: 0...7),
            Field("removesMemberOnStop", \.kubernetes.removesMemberOnStop),
            Field("hasUsers", \.kubernetes.hasUsers),
            Field("usesDefaultTLS", \.kubernetes.usesDefaultTLS),
            Field("hasTeams", \.kubernetes.hasTeams),
            Field("raisesSize", \.kubernetes.raisesSize),
        ]
    }

    private static var siteFields: [Field] {
        [
            Field("isExternal", \.sites.isExternal),
            Field("isContinuous", \.sites.isContinuous),
            Field("hasSecondStore", \.sites.hasSecondStore),
            Field("hasStandby", \.sites.hasStandby),
            Field("sharesStore", \.sites.sharesStore),
            Field("hasOwnNames", \.sites.hasOwnNames),
            Field("hasSecondStandby", \.sites.hasSecondStandby),
            Field("replicaDelay", \.sites.replicaDelay),
            Field("isQuiet", \.sites.isQuiet),
            Field("hasAuthentication", \.sites.hasAuthentication),
            Field("isEncrypted", \.sites.isEncrypted),
            Field("stagesAllMembers", \.sites.stagesAllMembers),
            Field("sitesUseDefaultTLS", \.sites.usesDefaultTLS),
            Field("reappliesSource", \.sites.reappliesSource),
            Field("usesDefaultLog", \.sites.usesDefaultLog),
            Field("isDefragmented", \.sites.isDefragmented),
            Field("ages", \.sites.ages),
            Field("minor", \.sites.minor, in: 5...7),
        ]
    }
}
