import Raft

/// Proposals waiting to enter Raft. As in etcd, they wait while there is no leader, until the
/// proposer's own timeout.
struct ProposalQueue {
    enum Proposal {
        case command([UInt8])
        case change(ConfChange)
    }

    private struct Item {
        let id: UInt64
        let proposal: Proposal
        let byteCount: Int
    }

    private var items: [Item] = []
    private(set) var byteCount = 0
    /// The size limit of one proposal message to the leader.
    private static let batchBytes = 1 << 20
    /// The approximate memory overhead of a proposal and its waiter.
    private static let overheadBytes = 256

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
            }
        items.append(Item(id: id, proposal: proposal, byteCount: size))
        byteCount += size
    }

    /// Offers the proposals in order, batching consecutive commands, and stops at the first that is
    /// refused. Drops proposals whose waiter is gone.
    mutating func drain(
        isWanted: (UInt64) -> Bool,
        commands: ([[UInt8]]) -> Bool,
        change: (ConfChange) -> Bool
    ) {
        var done = 0
        while done < items.count {
            let end = batchEnd(from: done)
            let wanted = items[done..<end].filter { isWanted($0.id) }
            var datas: [[UInt8]] = []
            var taken = true
            for item in wanted {
                switch item.proposal {
                case .command(let data): datas.append(data)
                case .change(let value): taken = change(value)
                }
            }
            if !datas.isEmpty { taken = commands(datas) }
            guard taken else { break }
            done = end
        }
        byteCount -= items[..<done].reduce(0) { $0 + $1.byteCount }
        items.removeFirst(done)
    }

    /// A batch is one change, or commands up to the size of a message.
    private func batchEnd(from start: Int) -> Int {
        if case .change = items[start].proposal { return start + 1 }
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
