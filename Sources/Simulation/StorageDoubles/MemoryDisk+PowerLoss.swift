import Storage

extension MemoryDisk {
    /// How a power loss tears the unsynced writes.
    package enum TornWriteMode: Hashable, Sendable, CaseIterable {
        /// Nothing that was not synced survives.
        case nothing
        /// Everything survives: only the process was lost.
        case everything
        /// Any subset of 512-byte sectors and of name changes survives. A file has its old or new
        /// size.
        case sectors
        /// A prefix of the writes survives, cut at any byte, and a prefix of the name changes.
        case bytes
    }

    /// The disk after a power loss now. `seed` decides which unsynced writes and names survive, and
    /// also chooses `tear` if that is nil.
    package func afterPowerLoss(seed: UInt64, tear: TornWriteMode? = nil) -> MemoryDisk {
        var chance = PowerLossRandom(state: seed)
        let tear = tear ?? TornWriteMode.allCases[chance.below(TornWriteMode.allCases.count)]
        var after = tree.withLock { $0 }
        let namesKept = chance.below(after.nameChanges.count + 1)
        for (position, change) in after.nameChanges.enumerated() {
            let survives =
                switch tear {
                case .nothing: false
                case .everything: true
                case .sectors: chance.below(2) == 0
                case .bytes: position < namesKept
                }
            if survives { after.makeDurable(change) }
        }
        for number in after.nodes.indices {
            guard var node = after.nodes[number] else { continue }
            if !node.changes.isEmpty {
                switch tear {
                case .nothing: break
                case .everything: node.durableContent = node.newest
                case .sectors: node.tearBySectors(&chance)
                case .bytes: node.tearByBytes(&chance)
                }
            }
            node.loseUnsynced()
            after.nodes[number] = node
        }
        return MemoryDisk(after.restarted())
    }
}

extension MemoryTree {
    /// The tree after a reboot.
    func restarted() -> MemoryTree {
        var tree = MemoryTree(syncsLeft: nil, capacity: capacity)
        tree.nodes = nodes
        tree.recountUse()
        return tree
    }
}

extension MemoryTree.Node {
    fileprivate mutating func tearBySectors(_ chance: inout PowerLossRandom) {
        let newest = self.newest
        let size = chance.below(2) == 0 ? durableContent.count : newest.count
        var torn = [UInt8](repeating: 0, count: size)
        for start in stride(from: 0, to: size, by: 512) {
            let source = chance.below(2) == 0 ? durableContent : newest
            let end = min(start + 512, size, source.count)
            if start < end {
                torn.replaceSubrange(start..<end, with: source[start..<end])
            }
        }
        durableContent = torn
    }

    fileprivate mutating func tearByBytes(_ chance: inout PowerLossRandom) {
        let whole = chance.below(changes.count + 1)
        changes.prefix(whole).forEach { durableContent.apply($0) }
        guard whole < changes.count, case .write(let offset, let bytes) = changes[whole] else {
            return
        }
        let kept = chance.below(bytes.count + 1)
        durableContent.apply(.write(at: offset, bytes: Array(bytes.prefix(kept))))
    }
}

/// SplitMix64, so that a seed means the same on every toolchain.
private struct PowerLossRandom {
    var state: UInt64

    mutating func below(_ bound: Int) -> Int {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        mixed ^= mixed >> 31
        return Int(mixed.multipliedFullWidth(by: UInt64(bound)).high)
    }
}
