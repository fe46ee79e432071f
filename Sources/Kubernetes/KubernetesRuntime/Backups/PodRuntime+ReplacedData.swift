import AgentProtocol
import ClusterAPI
package import Controller
package import Planning
import Synchronization

/// Makes a restore's safety backup in the Pods that the record keeps for it.
extension PodRuntime {
    /// How many attempts wait for every member, since any of them may have the newest data.
    private static let patientAttempts = 3

    package func unsavedData() async -> UnsavedData? {
        guard let restore = record.withLock({ $0?.replaced?.first?.restore }) else { return nil }
        return saves.withLock { $0[restore] } ?? UnsavedData(restore: restore)
    }

    package func saveData(
        replacedBy restore: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> (member: String, revision: Int64)? {
        guard let old = record.replaced?.first(where: { $0.restore == restore }) else { return nil }
        var progress = saves.withLock { $0[restore] } ?? UnsavedData(restore: restore)
        defer { saves.withLock { [progress] in $0[restore] = progress } }
        do throws(OperatorError) {
            let isPatient = progress.failures < Self.patientAttempts
            let saved = try await saveBestMember(of: old, in: record, isPatient: isPatient)
            progress.isSaved = true
            return saved
        } catch {
            progress.failures += 1
            progress.lastFailure = .init(message: error.what, isDamage: error.code == .damaged)
            progress.failedAt = context.clocks.monotonicNow()
            throw error
        }
    }

    /// Throws `.damaged` if none of the members has usable data.
    ///
    /// - Parameter isPatient: Skip only damaged members, and throw any other error.
    private func saveBestMember(
        of old: ReplacedCluster,
        in record: ClusterRecord,
        isPatient: Bool
    ) async throws(OperatorError) -> (member: String, revision: Int64) {
        let names = old.members.map(\.name)
        let what = "the data of \(names.joined(separator: ", ")) is damaged or was deleted"
        var failure = OperatorError(.damaged, what, at: location)
        func passOver(_ error: OperatorError) throws(OperatorError) {
            guard error.code != .damaged else { return }
            if isPatient { throw error }
            failure = error
        }
        var ends: [String: WALEnd] = [:]
        for name in names {
            await agents.inspect(name, in: record)
            if isReachable(name), agents[name].volume.state != .intact { continue }
            do throws(OperatorError) {
                ends[name] = try await walEnd(of: name)
            } catch {
                try passOver(error)
            }
        }
        for name in DeferredSafetyBackup.rank(names, by: ends) where ends[name] != nil {
            do throws(OperatorError) {
                return (name, try await save(name, of: old, in: record))
            } catch {
                try passOver(error)
            }
        }
        throw failure
    }

    /// Returns the snapshot's revision.
    private func save(
        _ member: String,
        of old: ReplacedCluster,
        in record: ClusterRecord
    ) async throws(OperatorError) -> Int64 {
        guard try await send(.clearRecoveryWork, to: member).required(\.flag) else {
            throw OperatorError(.locked, "\(member) is still busy with the previous attempt")
        }
        try await checkSpaceToSalvage(member)
        let snapshot = try await salvage(member, etcd: nil)
        let digest = try await copySnapshot(snapshot.snapshot, from: .member(member), to: [.work])
        var retiring = old.retirement(in: record)
        retiring.updateRecovery {
            $0.salvaged = snapshot
            $0.source?.survivor = member
        }
        try await work.send(.keepSafetyBackup(record: retiring, sha256: digest))
        return snapshot.revision
    }

    /// The PVCs stay in the trash.
    package func skipData(replacedBy restore: String) async throws(OperatorError) {}

    package func retire(_ released: ReplacedCluster, in record: ClusterRecord) async {
        saves.withLock { $0[released.restore] = nil }
        for name in released.members.map(\.name) {
            await retire(name, as: released.retirement(in: record))
        }
    }
}

extension ReplacedCluster {
    /// The record as agents expect it when a restore retires these members.
    fileprivate func retirement(in record: ClusterRecord) -> ClusterRecord {
        var retiring = record
        retiring.incarnation = incarnation + 1
        retiring.activity = .rebuilding(.switching(recovery, record.activity.reservedSeed))
        return retiring
    }
}
