import ClusterAPI

/// Finds out by a vote whose data is wrong (safety rule 19): a strict majority of all voters must
/// agree, twice, and those who differ from it are replaced. The alarm alone selects nobody.
func corrupt(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record, record.phase == .bootstrapped else { return nil }
    let alarms = seen.alarms.filter { $0.kind == .corrupt }
    // Who is found out leaves first; whether the rest is well is asked then.
    guard let list = seen.memberList, record.staying.count == record.members.count else {
        return nil
    }
    let voters = list.voterNames(in: record)
    // What was equal before an alarm need not be so any more.
    let comparisons = seen.comparisons.filter { alarms.isEmpty || $0.at >= seen.alarmedAt }
    let last = comparisons.last
    let lost = Set(findings.losses.keys)
    let verdict = last?.verdict(voters: voters, lost: lost) ?? .unknown
    guard !alarms.isEmpty || verdict.isBad else { return nil }
    guard let last, seen.now.monotonic - last.at < freshness else {
        return .act(
            [.compareHashes],
            because: alarms.isEmpty
                ? "the members' data hashes differed" : "etcd raised a CORRUPT alarm",
            .recovering
        )
    }
    let verdicts = comparisons.map { $0.verdict(voters: voters, lost: lost) }
    let isConfirmed =
        verdicts.count > 1 && verdicts.allSatisfy { $0 == verdict }
        && comparisons.allSatisfy { seen.now.monotonic - $0.at < freshness * 2 }
    if !isConfirmed {
        guard seen.now.monotonic - last.at >= apart else {
            return .wait(
                for: "a second hash comparison",
                because: "first hash comparison: \(verdict)",
                .recovering,
                recheckAfter: apart
            )
        }
        return .act(
            [.compareHashes],
            because: "confirming the previous result: \(verdict)",
            .recovering
        )
    }
    switch verdict {
    case .agreed:
        guard Electorate(seen)?.hasQuorum == true else { return nil }
        return .act(
            [.disarm(alarms)],
            because: "the data hashes of all \(voters.count) voters matched twice",
            .recovering
        )
    case .minority(let names):
        for name in names {
            let why =
                "\(name)'s data differs from the majority's at revision \(last.revision)"
            findings.lose(name, .dataDiffers, why)
        }
        // `replace` does it, with all its precautions.
        return nil
    case .unknown:
        // A voter may be down or hang; healing it goes on.
        findings.note(
            .degraded,
            "DataUncompared",
            "etcd raised a CORRUPT alarm, but too few voters' data hashes could be compared"
        )
        return nil
    case .undecided(let names):
        let unheard = names.joined(separator: ", ")
        let why =
            "the members' data differs, and finding a majority needs the data hash of \(unheard), "
            + "which could not be compared yet"
        findings.note(.degraded, "DataUncompared", why)
        findings.undecided = why
        return nil
    case .split, .stalled:
        let what =
            verdict == .split ? "the members' data differs and no majority agrees" : "\(verdict)"
        let why =
            "\(what); the operator takes no action. Compare the members (`etcdctl endpoint "
            + "hashkv`) and decide which to keep"
        findings.note(.degraded, "DataDiverged", why)
        return .refuse("DataDiverged", because: why)
    }
}

/// While nobody knows whose data is right no member is made from another's: its vote would be that
/// other's once more. Those that have not been heard yet are healed by the rules above.
func holdCopies(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    findings.undecided.map { .refuse("DataUncompared", because: $0, .recovering) }
}

/// For how long a comparison says something.
private let freshness = Duration.seconds(60)
/// Between two comparisons, so that they are two.
private let apart = Duration.seconds(1)

extension HashComparison.Verdict {
    /// Somebody holds what others do not.
    var isBad: Bool {
        switch self {
        case .minority, .split, .stalled, .undecided: true
        case .agreed, .unknown: false
        }
    }
}

extension HashComparison.Verdict: CustomStringConvertible {
    package var description: String {
        switch self {
        case .agreed: "all hashes match"
        case .minority(let names):
            "the data of \(names.joined(separator: ", ")) differs from the majority's"
        case .split: "the hashes differ and no majority agrees"
        case .stalled(let names):
            "the latest writes are missing from \(names.joined(separator: ", ")), but not from all "
                + "members"
        case .undecided(let names):
            "the hashes differ, and a majority depends on \(names.joined(separator: ", "))"
        case .unknown: "too few hashes could be compared"
        }
    }
}
