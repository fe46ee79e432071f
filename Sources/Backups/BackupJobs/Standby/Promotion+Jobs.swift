import Backup
import ClusterAPI
import ClusterModel
import Controller
import ProcessesAndFiles

extension ClusterDirectory {
    /// Tells a standby's source, and its other standbys, of the promotion. Returns why a store
    /// could not be told.
    ///
    /// - Parameter source: The timeline that the standby has its data from.
    func leaveWordOfPromotion(from source: TimelineID, _ record: ClusterRecord) -> StoreError? {
        let spec = record.accepted.spec
        guard let name = spec.standby?.source(in: record.namespace) else { return nil }
        let promotion = Promotion(of: record.cluster, record.timeline, from: source)
        return leaveWord(promotion, for: name, record)
    }

    /// Leaves word in a store that was unreachable at the promotion, and withdraws it when the
    /// cluster is deleted.
    ///
    /// Errors are expected with read-only credentials, and the promotion has reported them. If the
    /// word stays after a deletion, the source goes on reporting it.
    func renewWordOfPromotion(_ record: ClusterRecord) {
        let spec = record.accepted.spec
        var standby = ClusterSpec.Standby()
        var promotion: Promotion?
        if let origin = record.origins?.first, origin.cause == .promotion,
            let parent = origin.parent
        {
            standby.cluster = parent.cluster
            promotion = Promotion(of: record.cluster, origin.timeline, from: parent.timeline)
        } else if let declared = spec.standby {
            standby = declared
        } else {
            return
        }
        // Without `spec.standby`, the cluster's own stores may or may not be its source's.
        _ = leaveWord(
            spec.standby == nil ? nil : promotion,
            for: standby.source(in: record.namespace),
            record
        )
    }

    private func leaveWord(
        _ promotion: Promotion?,
        for source: ClusterName,
        _ record: ClusterRecord
    ) -> StoreError? {
        var failure: StoreError?
        let spec = record.accepted.spec.standbySource ?? record.accepted.spec.backup
        for (store, slot) in zip(spec.stores, spec.slots) {
            let timed = store.timed(for: source, in: slot, timeout: .seconds(4))
            do throws(StoreError) {
                try BackupSeries(of: source, in: timed, now: host.clocks.wallNow)
                    .leaveWord(of: record.uid, promotion, isDeleted: record.desired == .deleted)
            } catch {
                failure = failure ?? error.naming(timed.place)
            }
        }
        return failure
    }
}
