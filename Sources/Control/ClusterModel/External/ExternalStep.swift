/// A step for an external etcd. Except for maintenance, it changes only the record.
package enum ExternalStep: Hashable, Sendable {
    /// Create the record, without members.
    case create
    case recordMembers([ClusterRecord.Member])
    /// Record an etcd that is seen for the first time, or whose data was replaced.
    case beginTimeline(clusterID: String, members: [ClusterRecord.Member], at: RaftPosition)
    /// Take the operators' lock, move the leadership off this member, and defragment it.
    case defragment(member: String)
    case disarmNoSpace

    package var isMaintenance: Bool {
        switch self {
        case .create, .recordMembers, .beginTimeline: false
        case .defragment, .disarmNoSpace: true
        }
    }

    var label: Step.Label {
        switch self {
        case .create: ("RecordExternal", .planned, "record the external etcd")
        case .recordMembers:
            ("RecordExternalMembers", .externalMembersChanged, "record the etcd's members")
        case .beginTimeline(_, _, let position):
            ("BeginTimeline", .timelineBegun, "begin a timeline at revision \(position.revision)")
        case .defragment(let member): ("Defragment", .defragmented, "defragment \(member)")
        case .disarmNoSpace: ("DisarmAlarms", .alarmTakenBack, "disarm the alarm NOSPACE")
        }
    }
}
