import ClusterAPI
import ClusterModel

/// The state before and after a step, for the journal. Nil if the step's description is enough.
struct StepChange {
    var before: String?
    var after: String?
}

extension StepChange {
    init(from old: ClusterRecord?, to new: ClusterRecord?) {
        let oldPhrases = old?.phrases ?? []
        let newPhrases = new?.phrases ?? []
        before = StepChange.text(oldPhrases.filter { !newPhrases.contains($0) })
        after = StepChange.text(newPhrases.filter { !oldPhrases.contains($0) })
    }

    private static func text(_ phrases: [String]) -> String? {
        phrases.isEmpty ? nil : phrases.joined(separator: "; ")
    }

    /// What a compaction or defragmentation is about to shrink.
    init(_ step: Step, _ seen: Observation) {
        switch step {
        case .compact:
            let revision = seen.serving.compactMap(\.probe.revision).max()
            after = revision.map { "compacted to revision \($0)" }
        case .defragment(let member), .external(.defragment(let member)):
            guard let probe = seen.member(member)?.probe, let size = probe.dbSize else { return }
            let used = probe.dbSizeInUse.map { ", \(Quantity(bytes: $0).rounded) in use" }
            before = Quantity(bytes: size).rounded + (used ?? "")
        default: return
        }
    }
}

extension ClusterRecord {
    /// One phrase for each aspect of the record that the journal compares.
    fileprivate var phrases: [String] {
        let progress =
            activity.hasBootstrapped ? "bootstrapped" : activity.hasStarted ? "started" : "planned"
        let generation = "applied generation \(applied.metadata.shownGeneration)"
        return [desired.rawValue, progress, generation] + members.map(\.journalPhrase)
    }
}

extension ClusterRecord.Member {
    /// `orders-3 (f9) at http://127.0.0.1:23796, non-voter`.
    fileprivate var journalPhrase: String {
        let idText = id?.description ?? "no ID"
        return "\(name) (\(idText)) at \(clientURL), \(isVoter ? "voter" : "non-voter")"
            + (departure == nil ? "" : ", marked for removal")
    }
}
