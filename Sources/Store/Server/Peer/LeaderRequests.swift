import Raft

/// HTTP requests that wait for the leader's response. A leader that hangs or loses power leaves its
/// connections open, so these requests fail when it is replaced, and their senders can retry.
final class LeaderRequests {
    private struct LeaderReplaced: Error {}

    private var pending: [UInt64: (term: Term, reply: PeerClient.Reply)] = [:]
    private var nextNumber: UInt64 = 0

    /// Wraps the reply of a request to the leader of `term`. `reply` is called once.
    func track(in term: Term, _ reply: @escaping PeerClient.Reply) -> PeerClient.Reply {
        let number = nextNumber
        nextNumber += 1
        pending[number] = (term, reply)
        return { result in
            guard let request = self.pending.removeValue(forKey: number) else { return }
            request.reply(result)
        }
    }

    func fail(before term: Term) {
        for (number, request) in pending where request.term < term {
            pending[number] = nil
            request.reply(.failure(LeaderReplaced()))
        }
    }
}
