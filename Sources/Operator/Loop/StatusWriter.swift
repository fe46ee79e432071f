import ClusterAPI
import Synchronization

/// Keeps the latest status of a cluster in memory, and saves it whenever the disk allows.
final class StatusWriter: Sendable {
    struct Outcome {
        /// The status differs from the previous one.
        var isNew = false
        /// Why the status is not on disk. The next write tries again.
        var failure: OperatorError?
    }

    private struct State {
        var status: ClusterStatus?
        var isSaved = true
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
    }

    private let directory: ClusterDirectory
    private let progress: AsyncStream<Progress>.Continuation
    /// Never held during I/O, so that a hung disk blocks no reader.
    private let state: Mutex<State>
    private let saving = Mutex(())

    init(directory: ClusterDirectory, progress: AsyncStream<Progress>.Continuation) {
        self.directory = directory
        self.progress = progress
        // A status that cannot be read is only a loss of history.
        let stored = try? directory.status()
        state = Mutex(State(status: stored))
    }

    /// The latest status, saved or not.
    var last: ClusterStatus? { state.withLock { $0.status } }

    /// The latest status, if `status.json` is out of date because saving failed.
    var unsaved: UnsavedStatus? {
        let current = state.withLock { $0 }
        guard let status = current.status, let failure = current.failure else { return nil }
        return UnsavedStatus(of: directory.name, status, failure: failure.description)
    }

    func write(_ new: ClusterStatus) -> Outcome {
        let isNew = state.withLock { $0.replace(with: new) }
        let failure = saving.withLock { _ in save(creatingDirectory: true) }
        if isNew { progress.yield(.status(directory.name, new)) }
        return Outcome(isNew: isNew, failure: failure)
    }

    /// Changes the latest status from outside a reconcile. Does not wait for a save in progress,
    /// which may hang on the disk.
    func amend(_ change: (inout ClusterStatus) -> Void) -> Outcome {
        let pending = OperatorError(.state, "the disk does not respond", at: directory.path)
        let amended = state.withLock { current -> ClusterStatus? in
            guard var new = current.status else { return nil }
            change(&new)
            guard current.replace(with: new) else { return nil }
            current.failure = current.failure ?? pending
            return new
        }
        guard let amended else { return Outcome() }
        progress.yield(.status(directory.name, amended))
        let outcome = saving.withLockIfAvailable { _ in
            Outcome(isNew: true, failure: save(creatingDirectory: false))
        }
        return outcome ?? Outcome(isNew: true, failure: pending)
    }

    /// The caller holds `saving`.
    private func save(creatingDirectory: Bool) -> OperatorError? {
        let before = state.withLock { $0 }
        guard !before.isSaved, let status = before.status else { return nil }
        do throws(OperatorError) {
            if creatingDirectory {
                try directory.save(status)
            } else {
                try directory.resave(status)
            }
        } catch {
            state.withLock { $0.failure = error }
            return error
        }
        state.withLock { current in
            // An amendment made during the save is still unsaved.
            guard current.status == status else { return }
            current.isSaved = true
            current.failure = nil
        }
        return nil
    }
}
