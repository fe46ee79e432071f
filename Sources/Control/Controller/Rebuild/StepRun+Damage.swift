import ClusterModel
import Synchronization

extension StepRun {
    /// Takes a trial snapshot of a copy of the member's damaged data, to learn where it ends. The
    /// next step deletes it, since there may be room for only one.
    func examineDamage(of name: String) async throws(OperatorError) -> Outcome {
        guard try await replacedData.clearRecoveryWork() else {
            return .notYet("a process from the previous attempt has not exited yet")
        }
        let state = await volumes.state(of: name, in: record)
        guard state.isDamaged else { return .notYet("\(name)'s directory has changed (\(state))") }
        try await memberData.checkMovable(name)
        try await replacedData.checkSpaceToSalvage(name)
        let before = "the damaged data of \(name)"
        let snapshot: Recovery.SourceSnapshot
        do throws(OperatorError) {
            snapshot = try await replacedData.salvage(name, etcd: nil)
        } catch {
            if error.code == .process, !Task.isCancelled { memory.countFailedExamination(of: name) }
            guard error.code == .damaged else { throw error }
            memory.note(.unreadable, of: name)
            return .changed(from: before, to: "nothing that can be used: \(error.what)")
        }
        guard let end = snapshot.end else {
            throw OperatorError(.process, "the salvage of \(name) reported no end of its data")
        }
        memory.note(snapshot.dropped == nil ? .readable(end) : .incomplete(end), of: name)
        let lost = snapshot.dropped.map { ", without \($0.what)" } ?? ""
        return .changed(
            from: before,
            to: "readable up to revision \(snapshot.revision), \(end)\(lost)"
        )
    }
}

extension RebuildMemory {
    /// - Parameter result: Nil to have the data examined again.
    func note(_ result: ExaminedDamage?, of member: String) {
        examinedDamage.withLock { $0[member] = result }
    }

    fileprivate func countFailedExamination(of member: String) {
        let last: ExaminedDamage? = examinedDamage.withLock { $0[member] }
        var attempts = 1
        if case .failed(let earlier)? = last { attempts += earlier }
        note(.failed(attempts: attempts), of: member)
    }

    /// Forgets the result for a member that may run again, because a user has removed its mark.
    func addExaminedDamage(to seen: inout Observation) {
        let known: [String: ExaminedDamage] = examinedDamage.withLock { $0 }
        for (name, result) in known {
            guard let index = seen.members.firstIndex(where: { $0.name == name }),
                seen.members[index].directory != .intact
            else {
                note(nil, of: name)
                continue
            }
            if seen.members[index].directory.isDamaged {
                seen.members[index].examinedDamage = result
            }
        }
    }
}
