import ClusterAPI
import ClusterModel

/// The rules for an external etcd. No other rule runs for it.
extension ClusterView {
    func protect(_ findings: inout Findings) -> [Proposal] {
        if spec.paused { return [Proposal(.paused)] }
        let deletion = delete(&findings)
        guard deletion.isEmpty else { return deletion }
        // Open connections outlast the certificate, but no backup job can connect.
        if seen.certificateExpiry != nil { noteCertificates(&findings) }
        let confirmed = seen.endpoints.filter { $0.list != nil }
        let own = confirmed.filter { $0.list?.clusterID == record.clusterID }
        // Only a declared endpoint can introduce another etcd: any server may take over the address
        // of a former member.
        let others = confirmed.filter { !own.contains($0) && endpoints.contains($0.url) }
        let isAmbiguous = noteAmbiguity(own + others, &findings)
        if own.isEmpty, !isAmbiguous, let id = others.first?.list?.clusterID {
            let why = "its cluster ID changed from \(record.clusterID) to \(id)"
            return beginTimeline(on: others, because: record.origin == nil ? nil : why, &findings)
        }
        guard let list = own.first?.list else {
            if !isAmbiguous { noteUnreachable(&findings) }
            let phase: Plan.Phase = record.origin == nil ? .pending : .running
            return [.wait(for: "the etcd to respond", because: "no member serves", phase)]
        }
        if let evidence = divergence(shownBy: own) {
            return beginTimeline(on: own, because: evidence, &findings)
        }
        let found = reachableMembers(on: list, among: own)
        if found != record.members || record.hasNewEndpoints {
            let why = "it has \(found.map(\.name).joined(separator: ", "))"
            return [.act(.external(.recordMembers(found)), because: why, .running)]
        }
        noteCorruption(&findings)
        noteLackOfBackups(&findings)
        let upkeep = spec.maintenance.defragment.schedule == nil ? "" : " and defragments it"
        let why =
            spec.backup.isAutomatic
            ? "the etcd is external, and the operator only backs it up\(upkeep)"
            : "the etcd is external, and no backup of it is scheduled"
        let idle = Plan(reason: why, phase: .running, recheckAfter: .seconds(5))
        return purgeTrash().map { $0.during(.running) } + maintainExternal(&findings)
            + [Proposal(idle)]
    }

    private var endpoints: [String] { spec.external?.endpoints ?? [] }

    // MARK: - Timelines

    private func divergence(shownBy own: [Endpoint]) -> String? {
        if let evidence = record.divergence(shownBy: own.map(\.probe)) { return evidence }
        if let found = seen.backups?.divergence, found.timeline == record.timeline {
            return found.evidence
        }
        let log = seen.backups?.log
        let hasDiverged = log?.incarnation == record.incarnation && log?.isAstray == true
        return hasDiverged ? "it lacks changes that are in the delta log" : nil
    }

    /// - Parameter evidence: Nil for the first timeline.
    private func beginTimeline(
        on serving: [Endpoint],
        because evidence: String?,
        _ findings: inout Findings
    ) -> [Proposal] {
        guard let list = serving.first?.list, let position = RaftPosition(of: serving.map(\.probe))
        else { return [] }
        if let evidence {
            let message =
                "the etcd was restored or recreated: \(evidence); its earlier data stays in "
                + "timeline \(record.timeline)"
            findings.note(.advice, .externalReplaced, message)
        }
        let step = ExternalStep.beginTimeline(
            clusterID: list.clusterID,
            members: reachableMembers(on: list, among: serving),
            at: position
        )
        return [.act(.external(step), because: evidence ?? "the etcd has responded", .running)]
    }

    // MARK: - Members

    /// The voters that have responded at some URL. One that has fallen silent keeps its URL, unless
    /// another member responds there, as behind a load balancer.
    private func reachableMembers(
        on list: MemberList,
        among serving: [Endpoint]
    ) -> [ClusterRecord.Member] {
        let silent = Set(seen.endpoints.map(\.url)).subtracting(serving.map(\.url))
        return list.entries.filter { !$0.isLearner }.sorted {
            ($0.name, "\($0.id)") < ($1.name, "\($1.id)")
        }.compactMap { entry in
            let known = record.members.first { $0.id == entry.id }?.clientURL
            let declared = entry.clientURLs.first(where: endpoints.contains)
            let url =
                serving.first { $0.probe.memberID == entry.id }?.url
                ?? [known, declared].compactMap(\.self).first(where: silent.contains)
            let isUnique = list.entries.count { $0.name == entry.name } == 1
            return url.map { .init(external: entry, at: $0, hasUniqueName: isUnique) }
        }
    }

    // MARK: - Notes

    private func noteAmbiguity(_ serving: [Endpoint], _ findings: inout Findings) -> Bool {
        guard let first = serving.first,
            let other = serving.first(where: { $0.list?.clusterID != first.list?.clusterID })
        else { return false }
        let message =
            "\(first.url) and \(other.url) belong to different clusters; stop one of them, or "
            + "correct spec.external.endpoints"
        findings.note(.unmet, .externalAmbiguous, message)
        return true
    }

    private func noteUnreachable(_ findings: inout Findings) {
        let declared = seen.endpoints.filter { endpoints.contains($0.url) }
        // A refusal says more than a member that is down.
        let denied = declared.first { $0.probe.verdict == .denied }
        guard let endpoint = denied ?? declared.first else { return }
        let probe = endpoint.probe
        let cause = probe.message.isEmpty ? "it is not a voter with a quorum" : probe.message
        let general =
            probe.failedHandshake
            ? "check spec.external.tls, or use http:// if it does not speak TLS"
            : denied == nil
                ? "check the etcd, and spec.external"
                : "name a user with the root role in spec.auth"
        let advice = probe.connectionAdvice ?? general
        let message = "cannot read from \(endpoint.url): \(cause); \(advice)"
        var note = Note(.degraded, .externalUnreachable, message, member: endpoint.url)
        note.remedy = .asStated
        findings.add(note)
    }

    private func noteCorruption(_ findings: inout Findings) {
        guard seen.alarms.contains(where: { $0.kind == .corrupt }) else { return }
        let message = "the etcd has a CORRUPT alarm; see `etcdctl alarm list`"
        findings.note(.unmet, .dataCorrupt, message)
    }

    /// Backups are the main job for an external etcd, so `Ready` depends on them.
    private func noteLackOfBackups(_ findings: inout Findings) {
        guard spec.backup.isAutomatic else { return }
        let health = seen.backups.map(seen.backupHealth)
        guard health?.status != .true, health?.reason != .superseded else { return }
        var note = Note(
            health?.status == .false ? .degraded : .underway,
            health?.reason ?? .noBackup,
            health?.message ?? "the cluster has no backup yet"
        )
        note.remedy = .asStated
        findings.add(note)
    }
}
