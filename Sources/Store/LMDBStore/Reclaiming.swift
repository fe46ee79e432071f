/// One round of moving the live records out of value files that are partly dead, so that those
/// files can be dropped. It walks the table `key` in order, a part in each commit.
struct Reclaiming {
    let files: Set<UInt32>
    /// The row at which the next commit goes on.
    var next: [UInt8] = []

    /// What looking at a row costs, as bytes that are moved.
    static let rowCost = 64
    private static let leastBytes = 4 << 20

    /// Begins a round once a third of the database is dead values. Each file then gives back at
    /// least a quarter of what is read, so the next round is far off.
    init?(dueIn manifest: Manifest) {
        let live = manifest.liveValueBytes
        let least = max((live + manifest.rowBytes) / 2, Self.leastBytes)
        guard manifest.valueBytes - live > least else { return nil }
        self.init(in: manifest, deadShare: 4)
    }

    /// For a defragmentation: all files that are worth the copy.
    init?(thoroughIn manifest: Manifest) { self.init(in: manifest, deadShare: 32) }

    /// Takes the files of which more than one byte in `deadShare` is dead.
    private init?(in manifest: Manifest, deadShare: Int) {
        let chosen = manifest.files.filter { _, use in
            use.live > 0 && use.length - use.live > use.length / deadShare
        }
        if chosen.isEmpty { return nil }
        files = Set(chosen.keys)
    }

    func isFinished(in manifest: Manifest) -> Bool {
        files.allSatisfy { manifest.files[$0]?.live ?? 0 == 0 }
    }
}
