import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import Synchronization

/// Records the members' PersistentVolumes, to know what becomes of the data if a PVC is deleted.
final class VolumeWatch: Sendable {
    private let context: ClusterContext
    private let records: ConfigMapRecords
    /// When each volume is read again, by name, on the monotonic clock.
    private let due = Mutex<[String: Duration]>([:])

    /// The operator may not watch volumes. The recorded policy matters only if it changes, and the
    /// PVC and the volume are then deleted, while no operator looks.
    private static let interval = Duration.seconds(600)
    private static let retryInterval = Duration.seconds(60)

    init(_ context: ClusterContext, records: ConfigMapRecords) {
        self.context = context
        self.records = records
    }

    /// - Parameter claim: Nil only if an uncached read found none.
    /// - Returns: Nil while the member has a volume.
    func observe(_ member: String, claim: ClaimView?, in record: ClusterRecord) async
        -> Whereabouts?
    {
        if record.isEphemeral { return claim == nil ? .destroyed : nil }
        if let claim, !claim.isLost {
            await note(claim, of: member)
            return nil
        }
        let claimName = ClusterObjects(record, owner: context.owner).claimName(of: member)
        guard let known = records.volume(of: member) else {
            return .absent("look for a PersistentVolume whose claim was \(claimName)")
        }
        do throws(OperatorError) {
            let current = try await read(known.name, of: member)
            return known.whereabouts(current: current, claim: claimName)
        } catch {
            return .absent("PersistentVolume \(known.name) cannot be read: \(error)")
        }
    }

    private func note(_ claim: ClaimView, of member: String) async {
        guard let name = claim.volumeName else { return }
        if records.volume(of: member)?.name != name {
            records.note(RecordedVolume(name: name, reclaimPolicy: ""), of: member)
        }
        let now = context.clocks.monotonicNow()
        let isDue: Bool = due.withLock { due in
            due = due.filter { $0.value > now }
            return due[name] == nil
        }
        // A user who sees the PVC being deleted may change the policy at once.
        guard isDue || claim.isTerminating else { return }
        do throws(OperatorError) {
            _ = try await read(name, of: member)
            due.withLock { $0[name] = now + Self.interval }
        } catch {
            if isDue { context.warn("cannot read the reclaim policy of \(member)'s volume", error) }
            due.withLock { $0[name] = now + Self.retryInterval }
        }
    }

    private func read(_ name: String, of member: String) async throws(OperatorError) -> Object? {
        let volume = try await context.volumeAPI.read(.volumes, name, in: nil)
        if let volume { records.note(RecordedVolume(volume), of: member) }
        return volume
    }
}
