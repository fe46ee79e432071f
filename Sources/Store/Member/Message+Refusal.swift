import Raft

extension Message {
    /// The reason to drop this peer message before it reaches Raft, if any. Raft itself rejects
    /// malformed messages.
    var reasonToRefuse: String? {
        switch kind {
        case .storageAppend, .storageAppendResponse, .storageApply, .storageApplyResponse,
            .hup, .beat, .unreachable, .snapshotStatus, .checkQuorum, .forgetLeader:
            return "local message type received from a peer"
        case .snapshot:
            return "snapshot message without snapshot data"
        default:
            break
        }
        if from >= .localApplyThread || from == .none { return "no sender" }
        if !responses.isEmpty { return "message carries local responses" }
        // etcd never uses joint consensus, and such an entry would crash other members.
        if entries.contains(where: { $0.kind == .confChangeV2 }) {
            return "message contains a ConfChangeV2 entry"
        }
        return nil
    }
}

extension Message {
    /// The message as it should be passed to Raft.
    ///
    /// A follower answers a message from an older term with an append response for index 0, to tell
    /// the sender the new term. The new term's leader would mistake that for the response to its
    /// first probe and send a needless snapshot. It only shows that the follower is alive, so it is
    /// converted to a heartbeat response.
    var normalizedForRaft: Message {
        guard kind == .appendResponse, index == .zero, !reject else { return self }
        var message = self
        message.kind = .heartbeatResponse
        return message
    }
}
