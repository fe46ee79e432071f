import Raft

/// Proposals waiting to enter Raft, while there is no leader or it has too much to apply. They wait
/// in order, until the proposer's own timeout.
struct ProposalQueue {
    enum Proposal {
        case command([UInt8])
        case change(ConfChange)
        /// Another member's proposals, which have no waiter here.
        indirect case forwarded(Message, until: Tick)
    }

    private struct Item {
        let id: UInt64
        let proposal: Proposal
        let byteCount: Int
    }

    private var items: [Item] = []
    private(set) var byteCount = 0
    /// Whether a proposal that Raft has refused is still here.
    private(set) var isStuck = false
    /// The size limit of one proposal message to the leader.
    private static let batchBytes = 1 << 20
    /// The approximate memory overhead of a proposal and its waiter.
    static let overheadBytes = 256

    var isEmpty: Bool {
        items.isEmpty
    }

    var ids: [UInt64] {
        items.map(\.id)
    }

    mutating func add(_ proposal: Proposal, id: UInt64) {
        let size =
            switch proposal {
            case .command(let data): data.count + ProposalQueue.overheadBytes
            case .change(let change): change.context.count + ProposalQueue.overheadBytes
            case .forwarded(let message, _): message.encodedSize + ProposalQueue.overheadBytes
            }
        items.append(Item(id: id, proposal: proposal, byteCount: size))
        byteCount += size
        if case .forwarded = proposal { isStuck = true }
    }

    /// Frees the proposals that no client waits for any longer.
    mutating func removeExpired(at now: Tick, isWanted: (UInt64) -> Bool) {
        items.removeAll { item in
            guard case .forwarded(_, let deadline) = item.proposal else {
                return !isWanted(item.id)
            }
            return deadline <= now
        }
        byteCount = items.reduce(0) { $0 + $1.byteCount }
        if items.isEmpty { isStuck = false }
    }

    /// Offers the proposals in order, batching consecutive commands, and stops at the first that is
    /// refused. Drops proposals whose waiter is gone.
    mutating func drain(
        isWanted: (UInt64) -> Bool,
        commands: ([[UInt8]]) -> Bool,
        change: (ConfChange) -> Bool,
        forwarded: (Message) -> Bool
    ) {
        var done = 0
        while done < items.count {
            let end = batchEnd(from: done)
            var datas: [[UInt8]] = []
            var taken = true
            for item in items[done..<end] {
                switch item.proposal {
                case .command(let data): if isWanted(item.id) { datas.append(data) }
                case .change(let value): if isWanted(item.id) { taken = change(value) }
                case .forwarded(let message, _): taken = forwarded(message)
                }
            }
            if !datas.isEmpty { taken = commands(datas) }
            guard taken else { break }
            done = end
        }
        byteCount -= items[..<done].reduce(0) { $0 + $1.byteCount }
        items.removeFirst(done)
        isStuck = !items.isEmpty
    }

    /// A batch is commands up to the size of a message, or one proposal of another kind.
    private func batchEnd(from start: Int) -> Int {
        guard case .command = items[start].proposal else { return start + 1 }
        var size = 0
        var end = start
        while end < items.count, case .command = items[end].proposal {
            size += items[end].byteCount
            if size > ProposalQueue.batchBytes, end > start { break }
            end += 1
        }
        return end
    }
}
