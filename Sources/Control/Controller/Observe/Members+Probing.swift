import ClusterModel

extension Members {
    /// Probes all running members and unmanaged voters in parallel. The member list is that of the
    /// first healthy voter; the alarms are those of all healthy voters.
    func probeCluster(_ seen: inout Observation, _ record: ClusterRecord) async {
        let running = record.members.indices.filter { index in
            let member = seen.members[index]
            // Its etcd may be serving even though the runtime cannot reach it.
            let mayRun = member.process == .unreachable && record.members[index].launched
            return member.isRunning || mayRun
        }
        let (results, unmanaged) = await concurrently {
            await look(at: running.map { record.members[$0].clientURL })
        } and: {
            await probeUnmanagedVoters(record)
        }
        for (id, url, probe) in unmanaged {
            (seen.unmanagedURLs[id], seen.unmanagedProbes[id]) = (url, probe)
        }
        var responses: [String: MemberProbeResult] = [:]
        for (index, response) in zip(running, results) {
            if record.isStandIn(response.probe, for: record.members[index]) {
                let message = "its DNS name leads to another member"
                seen.members[index].probe = Probe(.unreachable, message: message)
                continue
            }
            seen.members[index].probe = response.probe
            responses[record.members[index].name] = response
        }
        let healthy = seen.healthyVoters(record).compactMap { responses[$0.name] }
        seen.memberList = healthy.lazy.compactMap(\.list).first
        if seen.memberList == nil {
            // The member that has applied the most has the newest list.
            let leaderless = responses.values.filter { $0.leaderlessList != nil }
            seen.leaderlessList =
                leaderless.max {
                    ($0.probe.appliedIndex ?? 0, $0.probe.memberID ?? "")
                        < ($1.probe.appliedIndex ?? 0, $1.probe.memberID ?? "")
                }?.leaderlessList
        }
        for alarm in healthy.flatMap(\.alarms) where !seen.alarms.contains(alarm) {
            seen.alarms.append(alarm)
        }
    }

    /// An advertised URL such as localhost may lead to another server from here, so only responses
    /// with the expected IDs count.
    private func probeUnmanagedVoters(
        _ record: ClusterRecord
    ) async -> [(id: EtcdMemberID, url: String, probe: Probe)] {
        let endpoints = record.startedUnmanagedVoters.flatMap { voter in
            voter.clientURLs.map { (id: voter.id, url: $0) }
        }
        let probes = await probeUnmanaged(endpoints.map(\.url))
        return zip(endpoints, probes).compactMap { endpoint, probe in
            guard probe.memberID == endpoint.id, probe.clusterID == record.clusterID else {
                return nil
            }
            return (endpoint.id, endpoint.url, probe)
        }
    }
}

extension ClusterRecord {
    /// The names of an adopted StatefulSet's Pods also lead to the new members.
    fileprivate func isStandIn(_ probe: Probe, for member: Member) -> Bool {
        guard adoption != nil, member.adopted != nil, let id = probe.memberID else { return false }
        return managedMembers.contains { $0.id == id }
    }
}
