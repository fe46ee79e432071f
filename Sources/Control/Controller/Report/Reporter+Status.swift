import ClusterAPI
import ClusterModel
import Logging

extension Reporter {
    /// Writes the status, and emits events for a lost CA, and for changes of availability and
    /// member health.
    func updateStatus(_ seen: Observation, _ plan: Plan, failure: String?) async {
        var previous = statusWriter.last
        if case .absent = seen.record {
            // A user may have removed the stored status to allow a new bootstrap.
            previous = try? await records.status()
        }
        let ages = waits.ages(
            of: plan,
            seen,
            failure: failure,
            isQueued: isQueued,
            previous: previous
        )
        let new = ClusterModel.status(
            of: seen,
            plan: plan,
            failure: failure,
            previous: previous,
            waited: ages
        )
        let outcome = await statusWriter.write(new)
        if let error = outcome.failure { logError("cannot write the status", error) }
        guard outcome.isNew else { return }
        if let loss = seen.certificates?.loss, previous?.warnings?.contains(loss) != true {
            await emitOrLog(.warning, .caLost, loss)
        }
        await reportAvailability(previous, new)
        for member in new.members {
            let old = previous?.members.first { $0.name == member.name }
            if old?.health != member.health { await reportHealth(of: member) }
        }
    }

    func updateBackupRequests(_ requests: [EtcdBackup], _ seen: Observation) async {
        let updated: [EtcdBackup] = requests.compactMap { declared in
            var request = declared
            request.status = seen.backupRequestStatus(request.metadata.name)
            // The API server remembers a taken backup, of which only the expiry is news.
            guard let known = declared.status, known.phase == .taken else { return request }
            let isNews =
                request.status?.backup == known.backup && request.status?.message != known.message
            return isNews && request.status?.phase == .taken ? request : nil
        }
        // A cluster that was never created must leave no trace (safety rule 11).
        guard case .read = seen.record, updated != savedBackupRequests else { return }
        do throws(OperatorError) {
            try await records.saveBackupRequests(updated)
            savedBackupRequests = updated
        } catch {
            noteError(error)
        }
    }

    func updateKeptRequests(of spec: DeclaredSpec, _ seen: Observation) async {
        guard case .read = seen.record, seen.backups?.requested.isEmpty == false else { return }
        let names: [String] = spec.backupRequests.map(\.metadata.name)
        do throws(OperatorError) {
            try await records.saveKeptRequests(spec.knowsAllBackupRequests ? names : nil)
        } catch {
            noteError(error)
        }
    }

    /// Reports the start and end of an outage. A planned one has a reason other than `NotServing`.
    private func reportAvailability(_ old: ClusterStatus?, _ new: ClusterStatus) async {
        guard let before = old?.condition(.available), let after = new.condition(.available),
            before.status != after.status, old?.endpoints.isEmpty == false
        else { return }
        let outage = Reason.notServing.rawValue
        if after.reason == outage, after.status == .false {
            await emitOrLog(.warning, .notServing, "the cluster is unavailable: \(after.message)")
        } else if before.reason == outage, after.status == .true {
            let message = "the cluster is available again: \(after.message)"
            await emitOrLog(.normal, .servingAgain, message)
        }
    }

    private func reportHealth(of member: MemberStatus) async {
        switch member.health {
        case .healthy: await emitOrLog(.normal, .memberServing, "\(member.name) is healthy")
        case .unhealthy:
            let message = "\(member.name) is unhealthy: \(member.message)"
            await emitOrLog(.warning, .memberUnhealthy, message)
        case .starting, .notServing, .stopped, .unknown: return
        }
    }
}
