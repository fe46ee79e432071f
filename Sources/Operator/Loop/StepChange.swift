import ClusterAPI
import Planning

/// What a step has changed, for the journal: as it was, and as it is since then. Nil where the
/// step's own words say it all.
struct StepChange {
    var before: String?
    var after: String?
}

extension StepChange {
    /// What the record says differently since then.
    init(from old: ClusterRecord?, to new: ClusterRecord?) {
        let said = old?.facts ?? []
        let says = new?.facts ?? []
        before = StepChange.text(said.filter { !says.contains($0) })
        after = StepChange.text(says.filter { !said.contains($0) })
    }

    private static func text(_ facts: [String]) -> String? {
        facts.isEmpty ? nil : facts.joined(separator: "; ")
    }

    /// What a step that leaves the record as it is is about to make smaller.
    init(_ step: Step, _ seen: Observation) {
        switch step {
        case .compact:
            let revision = seen.serving.compactMap(\.probe.revision).max()
            after = revision.map { "compacted to revision \($0)" }
        case .defragment(let member):
            guard let probe = seen.member(member)?.probe, let size = probe.dbSize else { return }
            let used = probe.dbSizeInUse.map { ", \(Quantity(bytes: $0).rounded) in use" }
            before = Quantity(bytes: size).rounded + (used ?? "")
        default: return
        }
    }
}

extension ClusterRecord {
    /// Each in words of its own, so that two records can be compared.
    fileprivate var facts: [String] {
        [
            desired.rawValue, phase.rawValue,
            "applied generation \(applied.metadata.generation)",
        ] + members.map(\.standing)
    }
}

extension ClusterRecord.Member {
    /// `orders-3 (f9) at http://127.0.0.1:23796, non-voter`.
    fileprivate var standing: String {
        "\(name) (\(id ?? "no ID")) at \(clientURL), \(isVoter ? "voter" : "non-voter")"
            + (departure == nil ? "" : ", marked for removal")
    }
}
