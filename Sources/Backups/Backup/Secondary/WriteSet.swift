/// The stores that a job writes to. A store that fails is left out from then on, and the job fails
/// only when no store is left.
package struct WriteSet {
    /// The remaining stores, by their index in `BackupSeries.copies`.
    package private(set) var indices: [Int]
    package private(set) var failures: [Int: StoreError] = [:]
    private let copies: [BackupSeries]

    /// - Parameter contents: A store that could not be listed for these contents is left out.
    package init(_ series: BackupSeries, listed contents: BackupSeries.Contents = .init()) {
        copies = series.copies
        indices = series.reachable(in: contents).map(\.index)
    }

    /// Calls `write` with each remaining store and its index.
    package mutating func write(
        _ write: (BackupSeries, Int) throws(StoreError) -> Void
    ) throws(StoreError) {
        for index in indices {
            do throws(StoreError) {
                try write(copies[index], index)
            } catch {
                failures[index] = error
            }
        }
        indices.removeAll { [failures] in failures[$0] != nil }
        guard indices.isEmpty else { return }
        throw StoreError(combining: copies.indices.compactMap { failures[$0] })
    }

    /// False if any store shows that another operator has taken over (safety rule 29).
    package mutating func admits(_ writer: Fence) throws(StoreError) -> Bool {
        let isPair = copies.count > 1
        var isAdmitted = true
        try write { copy, _ throws(StoreError) in
            let admits = isPair ? try copy.admitsAsOneOfTwo(writer) : try copy.admits(writer)
            if !admits { isAdmitted = false }
        }
        return isAdmitted
    }
}
