import AgentProtocol
import ClusterAPI
package import Controller
package import Planning
import Synchronization

extension PodRuntime {
    package func databaseEnd(of member: String) async throws(OperatorError) -> DatabaseEnd {
        try await send(.databaseEnd, to: member).required(\.databaseEnd)
    }

    package func exportChanges(
        of member: String,
        after revision: Int64
    ) async throws(OperatorError) -> LastWrites.File {
        _ = try await send(.exportChanges(after: revision), to: member)
        let path = LastWrites.exportPath
        let digest = try await copySnapshot(path, from: .member(member), to: [.work])
        do throws(OperatorError) {
            _ = try await send(.clearRecoveryWork, to: member)
        } catch {
            context.warn("cannot delete the copy of the last writes", error)
        }
        return LastWrites.File(path: LastWrites.receivedPath, sha256: digest)
    }

    /// Asks the terminating work Pod to record in the backup stores that the EtcdCluster was
    /// deleted. There is no finalizer, so this is tried once, and nothing waits for it.
    ///
    /// - Returns: A warning if the stores may lack writes.
    func announceDeletion() async -> String? {
        guard let known = record.withLock({ $0 }), known.activity.hasBootstrapped,
            known.ownsObjects,
            known.accepted.spec.backup.store.isThere
        else { return nil }
        var writes: LastWrites?
        if let stop = known.plannedStop, stop.incarnation == known.incarnation {
            writes = stop.stage == .withdrawing ? nil : stop.lastWrites
        }
        do throws(OperatorError) {
            try await work.send(
                .startJob(job: .announce(StopJobRequest(.deleted, began: nil, writes)))
            )
        } catch {
            context.warn("cannot tell the backup store that the cluster was deleted", error)
        }
        return known.deletionWarning
    }
}
