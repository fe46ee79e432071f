import DiskIO
package import SeededRandom
package import StorageDoubles

extension Generator {
    /// A whole number of seconds in `range`, as microseconds.
    package mutating func seconds(_ range: ClosedRange<Int>) -> Int { within(range) * 1_000_000 }

    /// One of `items`, or nil without a draw if there are none.
    package mutating func pickIfAny<Item>(_ items: [Item]) -> Item? {
        items.isEmpty ? nil : pick(items)
    }
}

extension MemoryDisk {
    /// The disk after a power loss that any part of the unsynced data may survive.
    package func afterPowerLoss(_ generator: inout Generator) -> MemoryDisk {
        let tear = generator.pick([TornWriteMode.nothing, .sectors, .bytes])
        return afterPowerLoss(seed: generator.next(), tear: tear)
    }

    /// Durably removes a directory, if it exists.
    package func wipe(_ path: String) {
        do throws(DiskError) {
            guard try status(path) != nil else { return }
            try removeAll(path)
            try syncDirectory(Path.parent(of: path))
        } catch {
            fatalError("cannot wipe a simulated directory: \(error)")
        }
    }
}
