import ClusterAPI
import Planning

/// The steps of a standby.
extension StepRun {

    /// Runs beside reconciles, and changes nothing but the standby's data.
    func stageStandby(_ fetched: PreparedRestore?) async throws(OperatorError) -> Outcome {
        let member = record.members[0].name
        let update = fetched?.standby
        let point: StandbyPoint?
        do throws(OperatorError) {
            if update?.isSnapshot == true { try await memberData.stamp(member, in: record) }
            point = try await executor.standbyData.stage(fetched, for: member, in: record)
        } catch {
            memory.recordStandbyFailure(error, at: clocks.wallNow())
            throw error
        }
        let now = clocks.wallNow()
        memory.updateStaged(at: now) { data in
            if data.point?.timeline != point?.timeline { data.synced = nil }
            data.point = point
            guard let update else {
                data.checked = now
                return
            }
            (data.updated, data.failure, data.failures) = (now, nil, 0)
            if update.isComplete, point == update.point { data.synced = update.order.asked }
        }

        guard let fetched, update?.isSnapshot == true else { return .unchanged }
        return .changed(from: fetched.source, to: "\(member), at revision \(fetched.revision)")
    }

    func promoteStandby(caveat: String?) async throws(OperatorError) -> Outcome {
        guard record.isStandby else { return .unchanged }
        // An earlier attempt may have built the data, for the address that the member has now.
        let isBuilt = seen.members.first?.directory == .intact
        var next = try await configured(confirmsPlacement: !isBuilt)
        if !isBuilt {
            guard let point = seen.staged?.point else { return .notYet("the standby has no data") }
            let now = clocks.wallNow()
            next.beginPromotion(
                from: point,
                asked: seen.promotionAsked ?? now,
                caveat: caveat,
                at: now
            )
            try await records.save(next)
            record = next
            do throws(OperatorError) {
                try await saveRootUsers()
                try await executor.standbyData.promote(point, in: record)
            } catch {
                memory.recordStandbyFailure(error, at: clocks.wallNow())
                throw error
            }
        }
        try await changeMembers { promoted in
            promoted = next
            promoted.finishPromotion()
        }
        await placement.reserve(record)
        let source = record.restores?.last?.source ?? ""
        return .changed(from: source, to: "cluster \(record.clusterID)")
    }

}
