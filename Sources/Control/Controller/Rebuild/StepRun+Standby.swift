import ClusterAPI
import ClusterModel
import Synchronization

extension StepRun {

    /// Runs beside reconciles, and changes nothing but the standby's data.
    func stageStandby(_ fetched: PreparedRestore?) async throws(OperatorError) -> Outcome {
        let member = record.members[0].name
        let update = fetched?.standby
        let found: StandbyPoint?
        do throws(OperatorError) {
            if update?.isSnapshot == true { try await memberData.stamp(member, in: record) }
            found = try await seedBuilder.stage(fetched, for: member, in: record)
        } catch {
            memory.recordStandbyFailure(error, at: clocks.wallNow())
            throw error
        }
        let point = found?.withoutSize
        await stageCopies(fetched, to: point)
        let now = clocks.wallNow()
        memory.updateStaged(at: now) { data in
            if data.point?.timeline != point?.timeline { data.synced = nil }
            (data.point, data.size) = (point, found?.size)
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

    /// Applies the first member's update to the copies. A failure does not stop the standby.
    private func stageCopies(_ fetched: PreparedRestore?, to point: StandbyPoint?) async {
        let copies = memory.staged.withLock { $0?.copies } ?? []
        guard let point, fetched?.standby?.isSnapshot != true, seen.seedAbsence == nil,
            seen.otherSeedsAbsence == nil
        else { return memory.forgetCopies() }
        do throws(OperatorError) {
            try await stage(fetched, for: copies, expecting: point)
        } catch {
            memory.forgetCopies(after: (error, clocks.wallNow()))
        }
    }

    private func stage(
        _ fetched: PreparedRestore?,
        for copies: [String],
        expecting point: StandbyPoint
    ) async throws(OperatorError) {
        let (data, record) = (seedBuilder, record)
        _ = try await copies.concurrentMap { name throws(OperatorError) in
            let found = try await data.stage(fetched, for: name, in: record)
            if found?.withoutSize == point { return }
            throw OperatorError(.state, "the data of \(name) is lost or differs from the standby's")
        }
    }

    /// Runs beside reconciles, and changes nothing but the copies.
    func copyStandby() async throws(OperatorError) -> Outcome {
        guard let point = seen.staged?.point else { return .unchanged }
        let names = record.seedNames
        memory.forgetCopies()
        do throws(OperatorError) {
            try await checkAddressesOfCopies()
            // An interrupted promotion may have left a data directory.
            for name in names where try await !seedBuilder.clearSeed(name) {
                throw OperatorError(.process, "a process still uses the data of \(name)")
            }
            try await seedBuilder.copy(point, in: record)
            try await stage(nil, for: names, expecting: point)
        } catch {
            memory.forgetCopies(after: (error, clocks.wallNow()))
            throw error
        }
        memory.staged.withLock { data in
            data?.copies = names
            data?.copyFailure = nil
            data?.copyFailedAt = nil
        }
        let after = "\(names.joined(separator: ", ")), at revision \(point.revision)"
        return .changed(from: record.members[0].name, to: after)
    }

    private func checkAddressesOfCopies() async throws(OperatorError) {
        try await placement.checkFree(Array(record.withCopies.slots.dropFirst()), for: record)
    }

    /// The first member comes last, so that its data directory proves that all have theirs.
    private func promoteData(at point: StandbyPoint) async throws(OperatorError) -> PromotedData {
        let (data, record) = (seedBuilder, record)
        let users = await seedUsers(for: nil)
        // The promotion consumes the copies, even if it fails.
        memory.forgetCopies()
        do throws(OperatorError) {
            try await checkAddressesOfCopies()
            _ = try await record.seedNames.concurrentMap { name throws(OperatorError) in
                try await data.promote(point, of: name, users, in: record)
            }
        } catch {
            memory.forgetCopies(after: (error, clocks.wallNow()))
            throw error
        }
        do throws(OperatorError) {
            return try await data.promote(point, of: record.members[0].name, users, in: record)
        } catch {
            memory.recordStandbyFailure(error, at: clocks.wallNow())
            throw error
        }
    }

    func promoteStandby() async throws(OperatorError) -> Outcome {
        guard record.activity.isStandby else { return .unchanged }
        // An earlier attempt may have built the data, for the address that the member has now.
        let isBuilt = seen.members.first?.directory == .intact
        var next = try await configured(confirmsPlacement: !isBuilt)
        var data = PromotedData()
        if !isBuilt {
            guard let point = seen.staged?.point else { return .notYet("the standby has no data") }
            let now = clocks.wallNow()
            next.beginPromotion(
                from: point,
                asked: seen.promotionAsked ?? now,
                StandbyView(seen)?.promotionReport ?? PromotionReport(),
                at: now
            )
            try await records.commit(next)
            record = next
            do throws(OperatorError) {
                try await saveRootUsers()
            } catch {
                memory.recordStandbyFailure(error, at: clocks.wallNow())
                throw error
            }
            data = try await promoteData(at: point)
            next.noteRevoked(leases: data.leases)
        }
        next.noteInLastRestore(
            seen.rebuiltUsers(in: next, inheriting: nil).removals(from: data.accounts)
        )
        try await changeMembers { promoted in
            promoted = next
            promoted.finishPromotion()
        }
        await placement.reserve(record)
        let source = record.restores?.last?.source ?? ""
        return .changed(from: source, to: "cluster \(record.clusterID)")
    }

}

extension StandbyPoint {
    /// Files with the same data may differ in size.
    fileprivate var withoutSize: StandbyPoint {
        var point = self
        point.size = nil
        return point
    }
}
