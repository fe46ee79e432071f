extension RaftNode {
    /// Proposes a command. That it is in the leader's log does not mean that it will be committed.
    package mutating func propose(_ data: [UInt8]) throws(ProposalDropped) {
        try propose([data])
    }

    /// Proposes commands in one batch: all of them or none. Nothing happens for none.
    package mutating func propose(_ datas: [[UInt8]]) throws(ProposalDropped) {
        if datas.isEmpty { return }
        try propose(datas.map { Entry(term: .zero, index: .zero, data: $0) })
    }

    /// Proposes a configuration change in etcd's log format. If it is not allowed now, it becomes
    /// an empty entry.
    package mutating func propose(_ change: ConfChange) throws(ProposalDropped) {
        let data = change.encoded()
        try propose([Entry(term: .zero, index: .zero, kind: .confChange, data: data)])
    }

    package mutating func propose(_ change: ConfChangeV2) throws(ProposalDropped) {
        let data = change.encoded()
        try propose([Entry(term: .zero, index: .zero, kind: .confChangeV2, data: data)])
    }

    private mutating func propose(_ entries: [Entry]) throws(ProposalDropped) {
        if role == .leader {
            try append(proposals: entries)
        } else {
            try handle(Message(kind: .propose, from: id, entries: entries))
        }
    }

    /// Changes `Configuration.maxUncommittedSize`.
    package mutating func limitUncommittedSize(to bytes: Int) {
        configuration.maxUncommittedSize = bytes
    }

    /// On the leader, appends local or forwarded proposals.
    mutating func append(proposals: [Entry]) throws(ProposalDropped) {
        invariant(
            role == .leader && !proposals.isEmpty,
            "empty proposal, or proposal on a non-leader (\(role))"
        )
        if tracker.position(of: id) == nil { throw .notMember }
        if leadTransferee != .none { throw .transferringLeadership }
        var entries = proposals
        for offset in entries.indices where entries[offset].kind != .normal {
            if mayEnterLog(entries[offset]) {
                pendingConfIndex = log.lastIndex + UInt64(offset + 1)
            } else {
                // Replace it with an empty entry, so that the other entries keep their indexes.
                entries[offset] = Entry(term: .zero, index: .zero)
            }
        }
        if !append(entries) { throw .uncommittedSizeExceeded }
        broadcastAppend()
    }

    /// Whether a configuration change is allowed now: only one may be pending, and a joint
    /// configuration must be left first.
    private func mayEnterLog(_ entry: Entry) -> Bool {
        if configuration.disableConfChangeValidation { return true }
        guard let change = entry.confChange else {
            fatalError("cannot decode configuration change")
        }
        let isPending = pendingConfIndex > log.applied
        return !isPending && tracker.configuration.voters.isJoint == change.changes.isEmpty
    }

    /// Assigns the term and indexes to entries and appends them. Returns false if that would exceed
    /// `maxUncommittedSize`; empty entries are always accepted.
    mutating func append(_ entries: consuming [Entry]) -> Bool {
        let size = entries.payloadSize
        let total = uncommittedSize + size
        if uncommittedSize > 0, size > 0, total > configuration.maxUncommittedSize { return false }
        uncommittedSize = total
        var next = log.lastIndex
        for offset in entries.indices {
            next = next + 1
            entries[offset].term = term
            entries[offset].index = next
        }
        log.append(entries)
        // The leader's own acknowledgement, which counts when the entries are on its disk.
        send(Message(kind: .appendResponse, to: id, index: next))
        return true
    }
}
