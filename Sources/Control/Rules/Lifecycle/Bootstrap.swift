import ClusterAPI
import ClusterModel

/// The plan for a cluster without a record. It is created only where no trace of an earlier one
/// exists (safety rule 11, bootstrap once).
func create(_ seen: Observation, _ findings: inout Findings) -> Plan {
    findings.noteUnappliedSpec(seen)
    if seen.spec.paused { return .paused }
    if let rebuilt = seen.rebuilt {
        let why = "the cluster record is missing, and the members' copies agree on its contents"
        return Proposal.act(.rebuildRecord(rebuilt), because: why).plan
    }
    guard seen.leftovers.isEmpty else {
        let (traces, remedy) = (seen.leftovers.joined(separator: ", "), seen.leftoverRemedy)
        let risk = remedy == nil ? "; an empty cluster could lose data" : ""
        let why = "cannot bootstrap: the cluster record is missing, but \(traces)\(risk)"
        return findings.refuse(
            .bootstrapRefused,
            why,
            advising: remedy ?? .findRecordOrStartOver,
            seen
        ).plan
    }
    guard seen.missing == nil else {
        let why = "no spec file declares the cluster, and it was never created"
        return Proposal.refuse(.notDeclared, because: why, .pending).plan
    }
    if seen.spec.isExternal {
        return Proposal.act(.external(.create), because: "spec.external is set", .pending).plan
    }
    guard seen.spec.replicas > 0 else {
        let why = "spec.replicas is 0 and the cluster was never created"
        return Plan(reason: why, phase: .hibernated, recheckAfter: .seconds(10))
    }
    guard seen.spec.adoption.action != .cancel else {
        let why = "spec.adopt.action is Cancel, and the adoption has not begun"
        return findings.refuse(.adoptionCanceled, why).plan
    }
    guard let standby = seen.spec.standby else {
        return allocate(seen.spec, because: "the cluster is new").plan
    }
    // The manifest of a promoted cluster may be applied again after that cluster is lost.
    guard !standby.promote else {
        let why =
            "cannot create a standby that is already promoted: it may have newer backups than its "
            + "source; if the promoted cluster is gone, replace spec.standby with spec.restore, or "
            + "set spec.standby.promote to false to leave those backups behind"
        return findings.refuse(.standbyRefused, why).plan
    }
    return Proposal.act(.allocate(members: 1), because: "the cluster is new", .standby).plan
}

/// An adopted cluster is recorded as it is; `scale` then replaces its members.
private func allocate(_ spec: ClusterSpec, because reason: String) -> Proposal {
    if let endpoint = spec.adopt {
        return .act(.adopt(from: endpoint), because: "spec.adopt is set", .bootstrapping)
    }
    return .act(.allocate(members: spec.replicas), because: reason, .bootstrapping)
}

extension ClusterView {
    /// Takes a new cluster from its record to its first quorum. Until then no later rule runs.
    func bootstrap(_ findings: inout Findings) -> [Proposal] {
        switch record.activity {
        case .planned, .rebuilding(.standby), .rebuilding(.promoting): startFirstMembers(&findings)
        case .bootstrapping, .rebuilding(.cloning): completeBootstrap(&findings)
        case .serving, .adopting, .external, .rebuilding(.preparing), .rebuilding(.switching): []
        }
    }

    private func startFirstMembers(_ findings: inout Findings) -> [Proposal] {
        guard spec.adopt == nil, members.count == spec.replicas,
            SpecDifference.all(of: record, to: spec).isEmpty
        else { return [allocate(spec, because: "the spec changed before any member was started")] }
        if let member = members.first(where: { $0.health == .unreachable }) {
            return [awaitReachable(member).during(.bootstrapping)]
        }
        for member in members where !member.directory.isBlank || member.isRunning {
            let trace =
                member.directory.isBlank
                ? "a process is running for it" : "its directory is not empty"
            let message = "cannot bootstrap: \(member.name) was never started, but \(trace)"
            findings.block(member.name, .bootstrapRefused, message)
        }
        if let refusal = findings.blockedProposal() { return [refusal] }
        if let lack = lackOfCertificates(for: spec) {
            return [.wait(for: "usable certificates", because: lack, .bootstrapping)]
        }
        guard let wanted = wantedRestore else {
            if let refusal = refuseNFS(&findings) { return [refusal] }
            let starts = members.map { Step.start(member: $0.name, as: .new) }
            return [.act([.begin] + starts, because: "the cluster is new", .bootstrapping)]
        }
        let source =
            wanted.origin == .earlierCluster
            ? "the backup store may hold backups of an earlier cluster with this name"
            : "spec.restore names a backup"
        let why = seen.prepared.flatMap { $0.answers(wanted) ? $0.failure : nil } ?? source
        return beginRestore(wanted, &findings)
            + [.wait(for: "the cluster's initial data", because: why, .bootstrapping)]
    }

    /// Only for a cluster that starts empty: for any other, an outage would be the greater harm.
    private func refuseNFS(_ findings: inout Findings) -> Proposal? {
        guard !record.allowsNFS, let member = members.first(where: { $0.observed.isOnNFS })
        else { return nil }
        let field = record.isOnKubernetes ? "spec.storage.storageClassName" : "spec.storage.paths"
        let why =
            "cannot bootstrap: the data of \(member.name) would be on NFS, whose caching and "
            + "locking can corrupt it; name other storage in \(field), or to accept the risk, set "
            + "the annotation \(ClusterRecord.nfsAnnotation) to \"true\""
        return findings.refuse(.dataOnNFS, why)
    }

    private func completeBootstrap(_ findings: inout Findings) -> [Proposal] {
        let serving = seen.serving.count
        let health = "\(serving) of \(members.count) members are healthy"
        if members.allSatisfy({ $0.directory == .intact }), list != nil, findings.blocked.isEmpty,
            VoterSet.isMajority(serving, of: members.count)
        {
            let why = "\(health), and every member has a WAL"
            return [.act(.markBootstrapped, because: why, .bootstrapping)]
        }
        if let again = restartUnwrittenCluster(findings) { return [again] }
        let starts = (getMembersRunning(&findings) + repairConfiguration(findings))
            .map { $0.during(.bootstrapping) }
        if let why = reasonToCompleteWithoutAllWALs(health) {
            return starts + [.act(.markBootstrapped, because: why, .bootstrapping)]
        }
        let wait = Proposal.wait(
            for: "the members to form a cluster",
            because: health,
            .bootstrapping,
            recheckAfter: .milliseconds(200)
        )
        let restarts = restartUnresponsiveMembers(findings)
        let idle = findings.idleWait?.during(.bootstrapping) ?? findings.blockedProposal() ?? wait
        return starts + restarts + [idle]
    }

    /// A member syncs its WAL before it votes, and no endpoint is published yet. So if none has
    /// ever shown a WAL, as after a power loss at the first start, they can all begin again.
    private func restartUnwrittenCluster(_ findings: Findings) -> Proposal? {
        let launched = members.filter(\.record.launched)
        // `startStoppedMembers` handles the exits that this operator has seen.
        let isUnwritten = members.allSatisfy { member in
            let isBlank =
                member.record.launched ? member.directory == .empty : member.directory.isBlank
            return isBlank && member.observed.process == .none && !member.record.hasLog
                && member.observed.exits.last?.witnessed != true
        }
        guard isUnwritten, !launched.isEmpty, findings.blocked.isEmpty else { return nil }
        let steps = launched.map { Step.resetFailedStart(member: $0.name) }
        return .act(steps, because: "no member has written anything yet", .bootstrapping)
    }

    /// A power loss can take the WAL of a member that had just started. Once the cluster counts as
    /// bootstrapped, that member is handled like any other whose data is lost.
    private func reasonToCompleteWithoutAllWALs(_ health: String) -> String? {
        guard
            members.allSatisfy({ $0.directory == .intact || $0.record.launched && $0.hasLostData })
        else { return nil }
        if voters.hasQuorum { return "\(health); members that lost their data will be replaced" }
        guard hasLostQuorum, members.contains(where: { $0.directory == .intact }) else {
            return nil
        }
        return "a majority of the members lost their WAL during bootstrap; the cluster may have "
            + "accepted writes, so it is treated as bootstrapped"
    }
}
