import Raft

extension Message {
    /// Injects `ignoresAppendTerm`: makes an append pass the receiver's consistency check by
    /// claiming the term that the receiver has at the previous index.
    mutating func forgePreviousTerm(receiverTerm: (LogIndex) -> Term?) {
        guard kind == .append, let first = entries.first, let forged = receiverTerm(index) else {
            return
        }
        // Raft drops an append with decreasing terms as malformed.
        if forged <= first.term { logTerm = forged }
    }
}
