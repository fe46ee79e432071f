import ClusterAPI
import ClusterModel

/// Lets clients return to a member, and keeps operators from asking for their lock without pause.
private let pauseBetweenSteps = Duration.seconds(5)

extension ClusterView {
    /// Defragments an external etcd on its schedule, and clears NOSPACE. It never compacts.
    func maintainExternal(_ findings: inout Findings) -> [Proposal] {
        guard spec.maintenance.defragment.schedule != nil,
            let voters = ExternalVoters(seen.endpoints, record)
        else { return [] }
        noteInterruption(of: voters, &findings)
        if let step = seen.runningStep {
            return [.wait(for: step.end, because: "a long-running step is in progress", .running)]
        }
        // Members that the list has only just revealed are probed in the next round.
        let unprobed = Set(record.externalURLs(after: seen.memberList))
            .subtracting(seen.endpoints.map(\.url))
        if !voters.silent.isEmpty, !unprobed.isEmpty { return [] }
        if let (reason, obstacle) = obstacle(to: voters) {
            findings.note(.advice, reason, obstacle)
            if seen.isExternalFull {
                noteFull("the operator cannot clear it: \(obstacle)", &findings)
            }
            return []
        }
        let memory = seen.externalMaintenance
        let next = seen.nextToDefragment(of: voters)
        if seen.isExternalFull, let next, !mayShrink(next) {
            let revision = voters.serving.compactMap(\.probe.revision).max() ?? 0
            noteFull(
                "defragmenting \(next.name) has freed too little; to drop the history, run "
                    + "`\(program) exec \(seen.name.argument) -- etcdctl compact \(revision)`, "
                    + "and the operator tries again. If you have done that, delete keys first, or "
                    + "raise --quota-backend-bytes",
                &findings
            )
            return []
        }
        guard next != nil || seen.isExternalFull else { return [] }
        if let ended = memory.stepEndedAt, elapsed(since: ended) < pauseBetweenSteps {
            let why = memory.postponement ?? "the last step has just ended"
            return [.wait(for: "the next step of the defragmentation", because: why, .running)]
        }
        guard let next else {
            return [.act(.external(.disarmNoSpace), because: "every member has room", .running)]
        }
        // A member that is sending a snapshot would serve nothing until it has finished.
        if seen.backups?.underWay != nil { return [] }
        let why =
            seen.isExternalFull
            ? "the database is over its quota" : "scheduled defragmentation is due"
        return [.act(.external(.defragment(member: next.name)), because: why, .running)]
    }

    private var program: String {
        record.isOnKubernetes ? "kubectl etcd-operator" : "etcd-operator"
    }

    private func obstacle(to voters: ExternalVoters) -> (Reason, String)? {
        if let voter = voters.unsafeVoter {
            let text: String =
                "no member is defragmented, because \(voter.name) runs etcd "
                + "\(voter.probe.version ?? "of an unknown version"), which can panic if its disk "
                + "fills meanwhile; upgrade it to 3.4.35, 3.5.17 or later"
            return (.defragmentationHeld, text)
        }
        if let failure = seen.externalMaintenance.failure {
            let text: String =
                "\(failure); check the member's log and free disk space. The operator tries again "
                + "at the next scheduled run"
            return (.defragmentationFailed, text)
        }
        // Another operator may be defragmenting a member that has responded before.
        let isDue = seen.isExternalFull || !seen.defragmentDue.isEmpty
        let known = record.members.map(\.id)
        let missed = voters.silent.filter { isDue || !known.contains($0.id) }
        guard !missed.isEmpty else { return nil }
        let names: [String] = missed.map { entry in
            let urls = entry.clientURLs.isEmpty ? "" : " (\(entry.clientURLs.prefix(1).joined()))"
            return (entry.name.isEmpty ? "\(entry.id)" : entry.name) + urls
        }
        let text: String =
            "no member is defragmented while the operator cannot reach "
            + "\(names.joined(separator: ", ")); if it serves at another URL, add that to "
            + "spec.external.endpoints"
        return (.defragmentationHeld, text)
    }

    /// A member that was just defragmented shrinks only after a compaction. bbolt counts the last
    /// pages that this frees as used until its next commits, which NOSPACE prevents.
    private func mayShrink(_ voter: ExternalVoters.Voter) -> Bool {
        guard let before = seen.externalMaintenance.defragmentedAt[voter.name] else { return true }
        if seen.oldestRevision ?? 0 > before { return true }
        // The compaction was still running during that defragmentation.
        guard let size = voter.probe.dbSize, let used = voter.probe.dbSizeInUse else {
            return false
        }
        return used < seen.externalMaintenance.limit(for: voter.probe) && used < size - size / 20
    }

    private func noteFull(_ advice: String, _ findings: inout Findings) {
        var note = Note(.degraded, .noSpace, "the etcd refuses writes (NOSPACE), and \(advice)")
        note.remedy = .asStated
        findings.add(note)
    }

    private func noteInterruption(of voters: ExternalVoters, _ findings: inout Findings) {
        let count = voters.serving.count + voters.silent.count
        guard count < 3 else { return }
        let message =
            "an etcd of \(counted(count, "member")) stops serving during each defragmentation; "
            + "choose a quiet time in spec.maintenance.defragment.schedule"
        findings.note(.advice, .defragmentationInterrupts, message)
    }
}
