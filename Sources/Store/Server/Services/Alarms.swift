package import EtcdProto

package enum Alarms {
    static func name(of alarm: AlarmType) -> String {
        switch alarm {
        case .nospace: "NOSPACE"
        case .corrupt: "CORRUPT"
        case .none: "NONE"
        case .UNRECOGNIZED: "UNKNOWN"
        }
    }

    /// The line of `Status.errors`, in the text form of Go's protobuf.
    package static func text(of alarm: AlarmMember) -> String {
        "memberID:\(alarm.memberID) alarm:\(name(of: alarm.alarm)) "
    }
}
