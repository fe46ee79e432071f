import Storage

extension MemoryDisk {
    /// The granularity at which unsynced writes are cut.
    package enum TearGranularity: Hashable, Sendable {
        /// At every boundary of a 512-byte sector.
        case sectors
        /// Also at every byte. A write of over 2048 bytes is cut only near its ends and sector
        /// boundaries.
        case bytes
    }

    /// Calls `body` with each distinct disk that a power loss now could leave, and a description of
    /// the loss.
    ///
    /// Of a file's unsynced changes, one of these survives:
    ///
    /// - Any prefix.
    /// - Any prefix, plus the next change cut at any sector (or byte).
    /// - A sector-by-sector mix of any two prefixes, with the size of either. Above five sectors,
    ///   only prefixes, suffixes, single sectors and all but one are tried.
    ///
    /// Any subset of the unsynced name changes survives (above four, sampled like sectors). Each
    /// file's cases are combined with every subset of names, and with the other files keeping all
    /// or none of their changes. A sector is never a mix of two versions, because the page cache
    /// writes it whole.
    package func forEachPowerLoss(
        _ grain: TearGranularity,
        _ body: (MemoryDisk, String) throws -> Void
    ) rethrows {
        let now = tree.withLock { $0 }
        var seen: Set<Int> = []
        for loss in now.losses(grain) {
            let after = now.survivor(of: loss)
            if seen.insert(after.fingerprint).inserted {
                try body(MemoryDisk(after.restarted()), loss.description)
            }
        }
    }
}

/// The unsynced changes that survive one power loss.
private struct PowerLoss: CustomStringConvertible {
    /// Whether each name change survives.
    var names: [Bool]
    /// The content of changed files.
    var contents: [(node: Int, content: [UInt8])]
    var description: String
}

private typealias Case<Value> = (label: String, value: Value)

extension MemoryTree {
    fileprivate func losses(_ grain: MemoryDisk.TearGranularity) -> [PowerLoss] {
        let names = subsets(nameChanges.count, enumeratedUpTo: 4).map { kept -> Case<[Bool]> in
            ("names " + kept.map { $0 ? "+" : "-" }.joined(), kept)
        }
        let changed = nodes.indices.compactMap { number -> (Int, Node)? in
            guard let node = nodes[number], !node.changes.isEmpty else { return nil }
            return (number, node)
        }
        var losses: [PowerLoss] = []
        for othersSurvive in [false, true] {
            let others = changed.map { number, node in
                (node: number, content: othersSurvive ? node.newest : node.durableContent)
            }
            for kept in names {
                losses.append(
                    PowerLoss(
                        names: kept.value,
                        contents: others,
                        description: "\(kept.label), \(othersSurvive ? "all" : "no") content"
                    )
                )
            }
            for (position, (number, node)) in changed.enumerated() {
                for outcome in node.outcomes(grain) {
                    var contents = others
                    contents[position].content = outcome.value
                    for kept in names {
                        losses.append(
                            PowerLoss(
                                names: kept.value,
                                contents: contents,
                                description: "\(kept.label), file \(number): \(outcome.label)"
                            )
                        )
                    }
                }
            }
        }
        return losses
    }

    fileprivate func survivor(of loss: PowerLoss) -> MemoryTree {
        var after = self
        for (position, change) in nameChanges.enumerated() where loss.names[position] {
            after.makeDurable(change)
        }
        for (number, content) in loss.contents {
            after.nodes[number]?.durableContent = content
        }
        for number in after.nodes.indices where after.nodes[number] != nil {
            after.nodes[number]?.loseUnsynced()
        }
        after.nameChanges = []
        return after
    }

    /// Equal for trees with the same paths and bytes.
    fileprivate var fingerprint: Int {
        var hasher = Hasher()
        func add(_ number: Int) {
            guard let node = nodes[number] else { return }
            hasher.combine(node.isDirectory)
            hasher.combine(node.content)
            for (name, child) in node.names.sorted(by: { $0.key < $1.key }) {
                hasher.combine(name)
                add(child)
            }
            hasher.combine("end")
        }
        add(Self.root)
        return hasher.finalize()
    }
}

extension MemoryTree.Node {
    var newest: [UInt8] {
        changes.reduce(into: durableContent) { $0.apply($1) }
    }

    mutating func loseUnsynced() {
        names = durableNames
        changes = []
        content = durableContent
    }

    fileprivate func outcomes(_ grain: MemoryDisk.TearGranularity) -> [Case<[UInt8]>] {
        let versions = self.versions
        var outcomes: [Case<[UInt8]>] = []
        for (number, change) in changes.enumerated() {
            let before = versions[number]
            outcomes.append(("\(number) of \(changes.count) changes", before))
            if case .write(let offset, let bytes) = change {
                for kept in cuts(offset, bytes.count, grain) {
                    var cut = before
                    cut.apply(.write(at: offset, bytes: Array(bytes.prefix(kept))))
                    outcomes.append(("change \(number) cut at \(offset + kept)", cut))
                }
            }
        }
        outcomes.append(("all changes", versions[changes.count]))
        for newer in versions.indices {
            for older in 0..<newer {
                for mixed in mixtures(of: versions[older], versions[newer]) {
                    outcomes.append(("\(mixed.label) of changes \(older)..<\(newer)", mixed.value))
                }
            }
        }
        return outcomes
    }

    /// The content after each number of changes.
    private var versions: [[UInt8]] {
        var versions = [durableContent]
        for change in changes {
            var next = versions[versions.count - 1]
            next.apply(change)
            versions.append(next)
        }
        return versions
    }

    /// Where a write of `count` bytes at `offset` is cut, counted from its start.
    private func cuts(_ offset: Int, _ count: Int, _ grain: MemoryDisk.TearGranularity) -> [Int] {
        guard count > 1 else { return [] }
        return (1..<count).filter { kept in
            let inSector = (offset + kept) % 512
            guard grain == .bytes, inSector != 0 else { return inSector == 0 }
            return count <= 2048 || min(kept, count - kept) < 256 || !(40..<472).contains(inSector)
        }
    }

    /// The contents in which each sector comes from either `old` or `new`.
    private func mixtures(of old: [UInt8], _ new: [UInt8]) -> [Case<[UInt8]>] {
        func sector(_ content: [UInt8], _ start: Int) -> ArraySlice<UInt8> {
            start < content.count ? content[start..<min(start + 512, content.count)] : []
        }
        let changed = stride(from: 0, to: max(old.count, new.count), by: 512).filter {
            sector(old, $0) != sector(new, $0)
        }
        var mixtures: [Case<[UInt8]>] = []
        for kept in subsets(changed.count, enumeratedUpTo: 5) {
            for size in Set([old.count, new.count]).sorted() {
                var torn = old
                torn.apply(.truncate(to: size))
                for (start, isKept) in zip(changed, kept) where isKept && start < size {
                    let bytes = sector(new, start).prefix(size - start)
                    torn.replaceSubrange(start..<(start + bytes.count), with: bytes)
                }
                let label = kept.map { $0 ? "+" : "-" }.joined()
                mixtures.append(("sectors \(label), size \(size)", torn))
            }
        }
        return mixtures
    }
}

/// Every subset of `count` items if there are at most `limit`. Otherwise every prefix, every
/// suffix, each single item, and all but each item.
private func subsets(_ count: Int, enumeratedUpTo limit: Int) -> [[Bool]] {
    if count <= limit {
        return (0..<(1 << count)).map { bits in (0..<count).map { bits >> $0 & 1 == 1 } }
    }
    var subsets: [[Bool]] = []
    for number in 0...count {
        subsets.append((0..<count).map { $0 < number })
        subsets.append((0..<count).map { $0 >= number })
        subsets.append((0..<count).map { $0 == number })
        subsets.append((0..<count).map { $0 != number })
    }
    return subsets
}
