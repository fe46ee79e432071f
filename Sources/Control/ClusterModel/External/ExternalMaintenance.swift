import ClusterAPI

/// What this operator remembers of its maintenance of an external etcd.
package struct ExternalMaintenance: Hashable, Sendable {
    /// Why a step failed. No other follows before the next scheduled run.
    package var failure: String?
    /// When the last step ended, on the monotonic clock.
    package var stepEndedAt: Duration?
    /// Why the last step had to wait.
    package var postponement: String?
    /// The largest database under the present NOSPACE alarm.
    package var sizeAtAlarm: Int64 = 0
    /// For each member that was defragmented under that alarm, the oldest revision at the time.
    package var defragmentedAt: [String: Int64] = [:]

    package init() {}

    /// The size below which a member has room for writes. Before 3.6, etcd does not report its
    /// quota, but it has raised the alarm at about that size.
    package func limit(for probe: Probe) -> Int64 {
        Int64(Double(probe.quota ?? sizeAtAlarm) * Quantity.usableShare)
    }

    package func lacksRoom(_ probe: Probe) -> Bool { probe.dbSize ?? .max >= limit(for: probe) }
}

extension Observation {
    /// The operator is to clear an external etcd's NOSPACE alarm.
    package var isExternalFull: Bool {
        spec.isExternal && spec.maintenance.defragment.schedule != nil
            && alarms.contains { $0.kind == .noSpace }
    }

    /// The member of an external etcd whose turn it is. Under NOSPACE there is no lock, so this
    /// depends on the members' sizes, which all operators see alike.
    package func nextToDefragment(of voters: ExternalVoters) -> ExternalVoters.Voter? {
        voters.serving.first { voter in
            if isExternalFull { return externalMaintenance.lacksRoom(voter.probe) }
            return defragmentDue.contains(voter.name)
                && spec.maintenance.defragment.isWorthwhile(for: voter.probe)
        }
    }
}
