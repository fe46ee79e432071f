import ClusterAPI
import Synchronization

/// Keeps the latest status of a cluster in memory, and saves it whenever the disk allows.
final class StatusWriter: Sendable {
    struct Outcome {
        /// The status differs from the previous one.
        var isNew = false
        /// Why the status is not saved. The next write tries again.
        var failure: OperatorError?
    }

    private struct State {
        var status: ClusterStatus?
        var isLoaded = false
        var isSaved = true
        var isSaving = false
        var failure: OperatorError?

        /// Returns false if only the time of the update differs.
        mutating func replace(with new: ClusterStatus) -> Bool {
            var comparable = new
            if let status { comparable.updated = status.updated }
            guard comparable != status else { return false }
            status = new
            isSaved = false
            return true
        }

        /// Ends the save if `saved` is still the latest status, and otherwise returns the latest.
        mutating func next(after saved: ClusterStatus) -> ClusterStatus? {
            guard status == saved else { return status }
            isSaved = true
            isSaving = false
            failure = nil
            return nil
        }
    }

    private let records: any Records
    private let progress: AsyncStream<Progress>.Continuation
    /// Never held during I/O, so that a hung disk blocks no reader.
    private let state = Mutex(State())

    init(records: any Records, progress: AsyncStream<Progress>.Continuation) {
        self.records = records
        self.progress = progress
    }

    /// The latest status, saved or not.
    var last: ClusterStatus? { state.withLock { $0.status } }

    /// The latest status, if the stored one is out of date because saving failed.
    var unsaved: UnsavedStatus? {
        let current = state.withLock { $0 }
        guard let status = current.status, let failure = current.failure else { return nil }
        return UnsavedStatus(of: records.name, status, failure: failure.description)
    }

    /// Continues from the previous operator's status. Must precede the first `write`.
    func loadOnce() async {
        if state.withLock({ $0.isLoaded }) { return }
        // A status that cannot be read is only a loss of history.
        let stored = try? await records.status()
        state.withLock { current in
            current.status = stored
            current.isLoaded = true
        }
    }

    func write(_ new: ClusterStatus) async -> Outcome {
        let isNew = state.withLock { $0.replace(with: new) }
        let failure = await save(creating: true)
        if isNew { progress.yield(.status(records.name, new)) }
        return Outcome(isNew: isNew, failure: failure)
    }

    /// Called from outside the stuck reconcile.
    func markStuck(since began: Timestamp, at now: Timestamp) async -> Outcome {
        let pending = unresponsive
        let marked = state.withLock { current -> ClusterStatus? in
            guard var new = current.status else { return nil }
            new.markStuck(since: began, at: now)
            guard current.replace(with: new) else { return nil }
            // This save may hang too, and readers must get the new status meanwhile.
            current.failure = current.failure ?? pending
            return new
        }
        guard let marked else { return Outcome() }
        progress.yield(.status(records.name, marked))
        let failure = await save(creating: false)
        return Outcome(isNew: true, failure: failure)
    }

    private var unresponsive: OperatorError {
        OperatorError(.state, "the disk does not respond", at: records.location)
    }

    /// Does not wait for a save in progress, which may hang; that one then saves the latest status.
    private func save(creating: Bool) async -> OperatorError? {
        let pending = unresponsive
        let before = state.withLock { current -> State in
            let before = current
            guard !current.isSaved else { return before }
            if current.isSaving { current.failure = current.failure ?? pending }
            current.isSaving = true
            return before
        }
        if before.isSaved { return nil }
        if before.isSaving { return pending }
        var next = before.status
        while let status = next {
            do throws(OperatorError) {
                try await records.saveStatus(status, creating: creating)
            } catch {
                state.withLock { current in
                    current.failure = error
                    current.isSaving = false
                }
                return error
            }
            next = state.withLock { $0.next(after: status) }
        }
        return nil
    }
}
