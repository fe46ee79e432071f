import ClusterAPI
import Controller
import Machine
import MachineOperator
import SystemClock
import Verbs

/// Whether an operator is at work on a state directory. For notes only: it may end or begin at any
/// moment.
struct OperatorPresence {
    enum State {
        case working
        /// It lives and does nothing: somebody has stopped it, or the state directory's disk hangs.
        case silent
        case absent
    }

    /// Nil when none is.
    let processID: Int32?
    let state: State
    private let now = wallNow()
    /// When one was at work last; nil where nobody knows.
    private let lastSeen: Timestamp?

    /// Nil if the operator was not asked, or did not respond.
    private let report: OperatorReport?
    /// Empty unless `asking` was set.
    let rejections: [SpecRejection]

    /// - Parameter asking: Also ask the operator for what it could not save. Commands that show
    ///   health do; others do not, because a suspended operator delays them by seconds.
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

    /// Writes the note and the warnings to the standard error.
    func warn(_ directory: StateDirectory) {
        Terminal.standardError.write(note(directory) + warnings.joined())
    }

    /// `process 4711`
    var description: String {
        guard let processID else { return "not running" }
        return "process \(processID)" + (state == .silent ? " (unresponsive)" : "")
    }

    /// For the standard error beside a table; empty when there is nothing to say.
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

    /// The current cluster; without a working operator, with exited processes accounted for.
    func correct(_ cluster: EtcdCluster) -> EtcdCluster {
        var cluster = current(cluster)
        if state != .working { cluster.status?.markEnded(at: now, unless: processExists) }
        return cluster
    }
}
