import DiskIO

/// The next WAL segment, zero-filled in pieces by a background thread so that neither starting it
/// nor writing to it needs a sync that allocates blocks.
///
/// Filling starts when small writes have filled a quarter of the current segment and ends at three
/// quarters, so an idle member does no extra I/O and stays small. Each piece is synced separately,
/// so a WAL sync never waits long for the disk.
package final class SpareSegment: Sendable {
    private struct State {
        /// The sequence number of the segment being prepared.
        var sequence: UInt64 = 0
        /// The offset up to which the segment should be zeroed by now.
        var target: Int64 = 0
        var file: (any DiskFile)?
        var filled: Int64 = 0
        /// A piece is being written, outside the lock.
        var isBusy = false
        /// Stops the preparation. The WAL then creates its next segment itself.
        var failure: DiskError?
        var isStopped = false

        func isDue(_ segmentSize: Int64) -> Bool {
            failure == nil && filled < target
                && (target - filled >= SpareSegment.piece || target == segmentSize)
        }
    }

    private let disk: any Disk
    private let directory: String
    private let segmentSize: Int64
    private let state = Monitor(State())
    /// The bytes zeroed and synced at a time, which bounds the delay to a WAL sync.
    static let piece: Int64 = 256 << 10

    init(disk: any Disk, directory: String, segmentSize: Int64) {
        self.disk = disk
        self.directory = directory
        self.segmentSize = segmentSize
    }

    /// Prepares pieces as they become due, until stopped: the body of the background thread.
    package func run() {
        let segmentSize = segmentSize
        while true {
            let continues = state.wait { state -> Bool? in
                if state.isStopped { return false }
                return state.isDue(segmentSize) ? true : nil
            }
            guard continues else { return }
            prepareDuePiece()
        }
    }

    /// Ends `run`.
    package func stop() {
        state.withLock { $0.isStopped = true }
        state.signalAll()
    }

    /// Zeroes one piece if one is due; false when none was.
    @discardableResult
    package func prepareDuePiece() -> Bool {
        let segmentSize = segmentSize
        let work = state.withLock { state -> State? in
            guard state.isDue(segmentSize), !state.isBusy, !state.isStopped else { return nil }
            state.isBusy = true
            return state
        }
        guard let work else { return false }
        var file = work.file
        var filled = work.filled
        var failure: DiskError?
        do throws(DiskError) {
            let opened: any DiskFile
            if let file {
                opened = file
            } else {
                opened = try fresh(work.sequence)
                file = opened
            }
            let end = min(filled + Self.piece, segmentSize)
            try Zeros.write(to: opened, from: filled, to: end)
            try opened.sync()
            filled = end
        } catch {
            failure = error
            file?.close()
            file = nil
        }
        state.withLock { state in
            state.file = file
            state.filled = filled
            state.failure = failure
            state.isBusy = false
        }
        state.signalAll()
        return true
    }

    /// Reports how far small writes have filled the segment with that sequence number.
    func tailReached(_ position: Int64, of sequence: UInt64) {
        let target = min(segmentSize, (position - segmentSize / 4) * 2)
        guard target > 0 else { return }
        let segmentSize = segmentSize
        let isDue = state.withLock { state in
            state.sequence = sequence + 1
            state.target = target
            return state.isDue(segmentSize) && !state.isBusy
        }
        if isDue {
            state.signalAll()
        }
    }

    /// Returns the file for segment `sequence` and how far it is zeroed: the spare in its current
    /// state, or a new file. It still has its temporary name.
    func take(for sequence: UInt64) throws(DiskError) -> (file: any DiskFile, filled: Int64) {
        let ready = state.wait { state -> State? in
            guard !state.isBusy else { return nil }
            let ready = state
            state = State(isStopped: state.isStopped)
            return ready
        }
        if let file = ready.file, ready.sequence == sequence {
            return (file, ready.filled)
        }
        ready.file?.close()
        return (try fresh(sequence), 0)
    }

    /// Closes the prepared file. `WAL.open` removes it later.
    func discard() {
        stop()
        let file = state.wait { state -> (any DiskFile)?? in
            guard !state.isBusy else { return nil }
            let file = state.file
            state.file = nil
            return .some(file)
        }
        file?.close()
    }

    private func fresh(_ sequence: UInt64) throws(DiskError) -> any DiskFile {
        let path = Path.join(directory, "\(sequence).tmp")
        try disk.removeAll(path)
        return try disk.open(path, .create)
    }
}
