import Adapters
import ClusterAPI
import Controller
import MachineOperator
import ProcessesAndFiles
import Verbs

/// Whether an operator is running on a state directory. Advisory only: one may start or exit at any
/// time.
struct OperatorPresence {
    enum State {
        case working
        /// The process exists but is unresponsive: it is suspended, or the state directory's disk
        /// is hung.
        case silent
        case absent
    }

    /// Nil if no operator is running.
    let processID: Int32?
    let state: State
    private let now = wallNow()
    /// The time of the last heartbeat; nil if unknown.
    private let lastSeen: Timestamp?

    /// Nil if the operator was not asked, or did not respond.
    private let report: OperatorReport?
    /// Empty unless `asking` was set.
    private(set) var rejections: [SpecRejection]

    /// - Parameter asking: Also queries the operator for state that it could not save. Only
    ///   commands that show health set this, because a suspended operator delays them by seconds.
    init(_ directory: StateDirectory, asking: Bool = false) {
        let response: ReportResponse = asking ? directory.requestReport() : .unavailable
        var report: OperatorReport?
        if case .report(let received) = response { report = received }
        let process = directory.manager
        let heartbeat = directory.heartbeat
        let silence = heartbeat.map { wallNow().since($0) } ?? .zero
        // A disk that rejects the status may reject the heartbeat too.
        let cannotWrite = report?.unsaved.isEmpty == false
        let isOverdue = silence > StateDirectory.heartbeatInterval * 4 && !cannotWrite
        let isSilent = isOverdue || response == .timedOut
        self.report = report
        processID = process
        lastSeen = heartbeat
        state = process == nil ? .absent : isSilent ? .silent : .working
        rejections = asking ? directory.rejections(in: report) : []
    }

    /// Lines for the standard error about unsaved statuses and rejected spec files.
    var warnings: [String] {
        var lines: [String] = []
        for unsaved in report?.unsaved ?? [] {
            lines.append(
                "warning: the operator cannot save the status of \(unsaved.cluster), and events "
                    + "may be missing: \(unsaved.failure)\n"
            )
        }
        for rejection in rejections {
            let line = "warning: spec file rejected: \(rejection.message)\n"
            if !lines.contains(line) { lines.append(line) }
        }
        return lines
    }

    /// Nil if the operator reads the file, or has not said which files it reads.
    func warning(ifUnwatched file: String) -> String? { report?.specs.warning(ifUnwatched: file) }

    /// Says on the standard error if no operator reads a file that was just edited.
    func warn(afterEditing file: String) {
        if processID == nil {
            Terminal.standardError.write(
                "No operator is running; the edit applies when one starts.\n"
            )
        } else if let unwatched = warning(ifUnwatched: file) {
            Terminal.standardError.write("warning: \(unwatched.escapingControls())\n")
        }
    }

    /// For a command that reports the rejection of this cluster's spec as its own error.
    func omittingRejection(of name: ClusterName) -> OperatorPresence {
        let own = rejections.first { $0.cluster == name }
        var copy = self
        copy.rejections.removeAll { $0.message == own?.message }
        return copy
    }

    /// Writes the note and the warnings to the standard error.
    func warn(_ directory: StateDirectory) {
        Terminal.standardError.write(note(directory) + warnings.joined())
    }

    /// `process 4711`
    var description: String {
        guard let processID else { return "not running" }
        return "process \(processID)" + (state == .silent ? " (unresponsive)" : "")
    }

    /// A note for standard error that the output may be stale; empty if the operator is working.
    func note(_ directory: StateDirectory) -> String {
        let time = lastSeen.map { seen in
            let age = Duration.seconds(max(0, now.since(seen).components.seconds))
            return "\(seen), \(age.text) ago"
        }
        switch state {
        case .working: return ""
        case .silent:
            let when = time.map { " (last heartbeat \($0))" } ?? ""
            return "Operator process \(processID ?? 0) is unresponsive\(when), so the status "
                + "may be stale. Check whether it is suspended or a disk is hung.\n"
        case .absent:
            let when = time.map { " (\($0))" } ?? ""
            return "No operator is running on \(directory.root): showing the last recorded state"
                + "\(when).\n"
        }
    }

    /// The cluster with the operator's latest status, saved or not.
    func current(_ cluster: EtcdCluster) -> EtcdCluster { report?.updating(cluster) ?? cluster }

    /// Like `current`, but marks members whose process has exited if no operator is working.
    func correct(_ cluster: EtcdCluster) -> EtcdCluster {
        var cluster = current(cluster)
        if state != .working { cluster.status?.markEnded(at: now, unless: processExists) }
        return cluster
    }
}
