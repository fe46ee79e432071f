import Adapters
import ArgumentParser
import BackupJobs
import ClusterAPI
import ClusterModel
import DiskIO
import MachineOperator
import ProcessesAndFiles
import Verbs

extension SpecFileEdit: LocalBackend, RestartTarget {
    func restart() throws {
        let now = Timestamp(seconds: wallNow().seconds)
        try set(.restartedAt(now)) { _ in "set to restart its members" }
    }
}

extension LocalClusters: RolloutSource {
    func followRollout(
        of words: [String],
        deadline: ContinuousClock.Instant?,
        _ look: (_ name: String, RolloutProgress) throws -> Bool
    ) async throws {
        try await awaitCreation(of: namespace.name(in: words), deadline: deadline)
        let found = try cluster(words)
        let (name, directory) = (found.name, found.directory)
        let changes = try StateWatch()
        var note = OperatorPresenceNotifier()
        try await untilInterrupted(changes, deadline: deadline) {
            changes.add([directory.cluster(name).path])
            let presence = OperatorPresence(directory, asking: true)
            note.tell(presence.omittingRejection(of: name), directory)
            return try look(name.argument, try await progress(of: name, in: directory, presence))
        }
    }

    /// Gives an operator a few seconds to start, and to read a new spec file.
    private func awaitCreation(of name: ClusterName, deadline: ContinuousClock.Instant?)
        async throws
    {
        let limit = ContinuousClock.now + .seconds(6)
        let (started, end) = (limit - .seconds(4), min(limit, deadline ?? limit))
        // A first run also creates the state directory.
        while ContinuousClock.now < min(started, end), (try? state.open())?.manager == nil {
            try await Task.sleep(for: .milliseconds(100))
        }
        let directory = try state.open()
        while ContinuousClock.now < end, try directory.cluster(name).resource() == nil {
            let presence = OperatorPresence(directory, asking: true)
            let isRejected = presence.rejections.contains { $0.cluster == name }
            guard presence.state != .absent, !isRejected else { return }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    /// Trusts the status only once the operator has accepted the current content of the spec file.
    private func progress(
        of name: ClusterName,
        in directory: StateDirectory,
        _ presence: OperatorPresence
    ) async throws -> RolloutProgress {
        if let rejection = presence.rejections.first(where: { $0.cluster == name }) {
            return .failed("spec rejected: \(rejection.message)")
        }
        let cluster = directory.cluster(name)
        guard let record = try cluster.record(), let stored = try cluster.resource(),
            let status = presence.current(stored).status
        else { return .waiting("waiting for the operator to create the cluster") }
        let file = try directory.specFile(of: record)
        let isEdited = file?.errors.isEmpty == false || !record.hasAccepted(file, status)
        // Otherwise the cluster has moved to a file that is watched.
        let isMissing = status.condition(.specMissing)?.status == .true
        let unwatched = isMissing ? presence.warning(ifUnwatched: record.source) : nil
        if isEdited, let unwatched { return .failed(unwatched) }
        if let problem = try await refusal(of: file, record, directory) {
            // The file may be half written, so only the operator's verdict is final.
            if let ready = status.condition(.ready), ready.reason == "SpecRejected" {
                return .failed(ready.message)
            }
            let isVerdictDue = isEdited && presence.state == .working
            // Further lines are an excerpt of the file.
            if !isVerdictDue { return .waiting(String(problem.prefix { $0 != "\n" })) }
        }
        if isEdited { return .waiting("waiting for the operator to read \(record.source)") }
        let areRunning = status.members.compactMap(\.processID).allSatisfy(processExists)
        let isCurrent = presence.state == .working && areRunning
        let rollout = RolloutProgress(record, status, isCurrent: isCurrent)
        guard let unwatched, case .complete(let generation, let problems) = rollout else {
            return rollout
        }
        return .complete(generation: generation, problems: problems + [unwatched])
    }

    /// Why the operator would reject the file as it is now; nil if it would accept it.
    private func refusal(
        of file: SpecFile?,
        _ record: ClusterRecord,
        _ directory: StateDirectory
    ) async throws -> String? {
        guard let file else { return nil }
        if let error = file.errors.first { return error }
        let declaration = file.declarations.first { $0.name == record.cluster }
        guard let declaration else { return nil }
        let problems = try await Preview(directory).problems(of: declaration)
        return problems.first?.described(in: file.path)
    }
}

extension StateDirectory {
    /// Nil if the file is gone. An unreadable file is an error: it may hold a pending edit.
    func specFile(of record: ClusterRecord) throws -> SpecFile? {
        guard try disk.status(record.source) != nil else { return nil }
        return try SpecSource(path: record.source).parse()
    }
}

extension ClusterRecord {
    /// False while the spec file holds an edit that the operator has not read.
    func hasAccepted(_ file: SpecFile?, _ status: ClusterStatus) -> Bool {
        if let declared = file?.cluster(for: self) { return declared == accepted }
        // The declaration was removed, or has moved to a file that is yet to be read.
        return status.condition(.specMissing)?.status != .false
    }
}
