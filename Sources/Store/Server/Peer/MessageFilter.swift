package import EtcdProto
package import Raft

/// Decides which peer messages may reach Raft. It drops local-only message types and malformed
/// messages that etcd never sends.
package enum MessageFilter {
    package static func accepts(_ message: Message, local: MemberID) -> Bool {
        // A peer that used this member's ID could vote and acknowledge entries on its behalf.
        guard message.to.rawValue == local.rawValue, message.from != .none,
            message.from != message.to
        else { return false }
        switch message.kind {
        case .hup, .beat, .unreachable, .snapshotStatus, .checkQuorum, .forgetLeader,
            .storageAppend, .storageAppendResponse, .storageApply, .storageApplyResponse:
            return false
        case .propose:
            return !message.entries.isEmpty
        case .readIndex, .readIndexResponse:
            return message.entries.count == 1
        case .snapshot:
            return message.snapshot != nil
        default:
            return true
        }
    }
}
