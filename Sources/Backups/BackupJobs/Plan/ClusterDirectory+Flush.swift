import Adapters
package import ClusterAPI
import ClusterModel
package import Controller
package import ProcessesAndFiles

extension ClusterDirectory {
    /// Resolves a point once the delta log has it. A point of the last few seconds is not in the
    /// log before its next flush.
    package func whenSaved<Found>(
        _ wanted: ClusterSpec.Restore,
        tell: (String) -> Void,
        resolve: () throws(OperatorError) -> Found
    ) async throws(OperatorError) -> Found {
        guard let record = try record(), lacks(wanted, record),
            let current = await currentRevision(record), wanted.revision ?? 0 <= current
        else { return try resolve() }
        let log = LogDirectory(of: backups)
        for _ in 0..<record.accepted.spec.backup.continuous.flushInterval.components.seconds + 5 {
            guard lacks(wanted, record), log.observation(of: record).failure == nil,
                !Task.isCancelled
            else { break }
            tell("waiting for the delta log's next flush")
            await host.sleep(.seconds(1), nil)
        }
        let isUnsaved = lacks(wanted, record)
        do throws(OperatorError) {
            return try resolve()
        } catch {
            guard isUnsaved, error.code == .notFound else { throw error }
            let point = wanted.time.map { "time \($0)" } ?? "revision \(wanted.revision ?? 0)"
            let cause = log.observation(of: record).failure.map { ": \($0)" } ?? ""
            throw OperatorError(
                .notFound,
                "\(point) of \(name) is not saved yet\(cause)",
                remedy: "try again once status.backup.recoverable has it"
            )
        }
    }

    /// Whether the request is for a past point that the delta log has yet to save.
    private func lacks(_ wanted: ClusterSpec.Restore, _ record: ClusterRecord) -> Bool {
        guard record.accepted.spec.backup.continuous.isEnabled, record.permits(.backups),
            wanted.cluster == nil, wanted.timeline ?? record.timelineName == record.timelineName,
            !wanted.isAhead(of: host.clocks.wallNow())
        else { return false }
        let log = LogDirectory(of: backups).observation(of: record)
        if let time = wanted.time { return time >= log.time ?? record.origin?.began ?? time }
        let saved = max(log.saved ?? 0, log.revision, record.origin?.firstRevision ?? 0)
        return wanted.revision ?? 0 > saved
    }

    /// The highest revision that a member reports; nil if none responds.
    func currentRevision(_ record: ClusterRecord) async -> Int64? {
        let members = host.members(self)
        let results = await members.look(at: record.voters.map(\.clientURL))
        await members.close()
        return results.compactMap(\.probe.revision).max()
    }
}
