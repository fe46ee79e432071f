import AgentProtocol
import ClusterAPI
import ClusterModel

/// How much space the cluster's volumes need, from what the agents last reported.
extension PodRuntime {
    /// The bytes that each volume needs: room for the database and for a snapshot that is being
    /// restored, and twice what the fullest member uses.
    func volumeNeed(of record: ClusterRecord) -> Int64 {
        let largest = max(
            records.publisher.latest?.dbSize ?? 0,
            work.state.report?.preparedBytes ?? 0
        )
        var need = VolumeSizes.need(forDatabase: largest)
        for member in record.staying {
            // The PVC was read before the report, so an expansion never looks like use.
            let evidence = agents[member.name].evidence
            guard let capacity = evidence.claim?.capacity, let free = evidence.report?.freeBytes
            else { continue }
            need = max(need, VolumeSizes.need(capacity: capacity.bytes, free: free))
        }
        return need
    }

    /// Returns the expansions that are not complete.
    func growVolumes(of record: ClusterRecord) async -> [String] {
        if record.isEphemeral { return [] }
        let claims = reader.cachedClaims(of: record).sorted { $0.name < $1.name }
        let need = volumeNeed(of: record)
        let seeds = record.seedNames
        var demands: [ClaimGrowth.SizeRequest] = []
        for claim in claims {
            guard let name = claim.member,
                seeds.contains(name) || record.staying.contains(where: { $0.name == name })
            else { continue }
            let free = agents[name].evidence.report?.freeBytes
            var demand = ClaimGrowth.SizeRequest(
                claim: claim,
                sizes: .members(of: record),
                need: need,
                free: free
            )
            demand.isReplaceable = record.staying.count > 1
            demand.mayMove =
                record.defaults.movesSmallVolumes && record.activity.hasBootstrapped
                && !record.activity.isAdopting
            demands.append(demand)
        }
        if record.wantsWorkPod,
            let claim = WorkObjects(record, defaults: context.podDefaults).currentClaim(in: claims)
        {
            // A job that ran out of space does not show how much later jobs will need.
            let workNeed = work.state.report?.lacksSpace == true ? Int64.max : need
            demands.append(.init(claim: claim, sizes: .work(of: record), need: workNeed))
        }
        return await growth.grow(demands)
    }
}
