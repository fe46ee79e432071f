package import ClusterAPI

/// The part of a member's configuration that comes from `spec.settings`.
extension MemberLaunchConfig {
    /// The flags by the fields that set them, such as `spec.settings.extraArgs.auth-token`.
    private var settings: [String: [String]] {
        var flags: [String: [String]] = [:]
        for argument in arguments {
            guard let field = ManagedFlags.setting(behind: Self.name(of: argument)) else {
                continue
            }
            flags[field, default: []].append(argument)
        }
        return flags
    }

    /// The fields of `spec.settings` in which the two differ, sorted.
    ///
    /// - Parameter slot: The member's, which tells the operator's metrics flag from a user's.
    package func changedSettings(
        since other: MemberLaunchConfig,
        in slot: ClusterRecord.Slot
    ) -> [String] {
        let (new, old) = (settings, other.settings)
        var fields: Set<String> = Set(new.keys).union(old.keys).filter { new[$0] != old[$0] }
        let metrics: [String] = [self, other].compactMap { $0.value(of: ManagedFlags.metrics) }
        if metrics == [slot.metricsListenURL] {
            fields.remove(ManagedFlags.field(ofExtraFlag: ManagedFlags.metrics))
            fields.insert(ManagedFlags.metricsField)
        }
        return fields.sorted()
    }

    /// This configuration with the settings among `wanted`. It takes their order too, so that no
    /// rollout restarts the member for the order alone.
    package func withSettings(of wanted: [String]) -> MemberLaunchConfig {
        func isSetting(_ argument: String) -> Bool {
            ManagedFlags.setting(behind: Self.name(of: argument)) != nil
        }
        var kept = arguments.filter { !isSetting($0) }
        var changed = self
        changed.arguments = wanted.compactMap { argument in
            if isSetting(argument) { return argument }
            let name = Self.name(of: argument)
            return kept.firstIndex { Self.name(of: $0) == name }.map { kept.remove(at: $0) }
        }
        changed.arguments += kept
        return changed
    }

    private static func name(of argument: String) -> String {
        String(argument.drop { $0 == "-" }.prefix { $0 != "=" })
    }
}

extension ClusterRecord {
    /// The member's configuration with the settings of `spec`; nil if it has those already.
    package func correctedLaunch(of member: Member, for spec: ClusterSpec) -> MemberLaunchConfig? {
        guard let launch = member.launch else { return nil }
        let flags = MemberFlags(record: self, spec: target(for: spec).spec)
        let corrected = launch.withSettings(of: flags.arguments(member, insteadOf: launch))
        return corrected.changedSettings(since: launch, in: member.slot).isEmpty ? nil : corrected
    }

    /// Gives the member the settings of `spec` at its next start.
    package mutating func correctSettings(of name: String, for spec: ClusterSpec) {
        guard let next = member(name).flatMap({ correctedLaunch(of: $0, for: spec) }) else {
            return
        }
        let generation = accepted.metadata.generation
        update(name) { ($0.next, $0.correctedGeneration) = (next, generation) }
    }
}

extension ClusterSpec.Settings {
    /// The fields of the extra flags that the two do not share, sorted.
    package func changedFlags(since other: Self = Self()) -> [String] {
        let names = Set(extraArgs).symmetricDifference(other.extraArgs).map(\.name)
        return Set(names).sorted().map(ManagedFlags.field(ofExtraFlag:))
    }
}
