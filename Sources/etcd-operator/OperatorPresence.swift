import ClusterAPI
import Operator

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

    init(_ directory: StateDirectory) {
        processID = directory.manager
        lastSeen = directory.heartbeat
        let silence = lastSeen.map(now.since) ?? .zero
        let isSilent = silence > StateDirectory.heartbeatInterval * 4
        state = processID == nil ? .absent : isSilent ? .silent : .working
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
            return "Operator process \(processID ?? 0) is unresponsive\(when). "
                + "Check whether it is suspended or a disk is hung.\n"
        case .absent:
            let when = time.map { " (\($0))" } ?? ""
            return "No operator is running on \(directory.root): showing the last recorded state"
                + "\(when).\n"
        }
    }

    /// The cluster as it is by now, as far as that can be told without an operator.
    func correct(_ cluster: EtcdCluster) -> EtcdCluster {
        var cluster = cluster
        if state != .working { cluster.status?.markEnded(at: now, unless: processExists) }
        return cluster
    }
}
