import ClusterAPI

/// How urgently something needs attention, most urgent first. The raw value is a CSS class.
enum Severity: String, CaseIterable {
    case critical, warning, changing, healthy, stopped

    var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }

    var label: String {
        switch self {
        case .critical: "Critical"
        case .warning: "Warning"
        case .changing: "Changing"
        case .healthy: "Healthy"
        case .stopped: "Stopped"
        }
    }
}

/// A cluster with its problems, derived from its conditions.
struct ClusterAssessment {
    struct Problem {
        let severity: Severity
        let title: String
        let condition: Condition
    }

    private static let stoppedPhases: Set<String> = [
        "Stopping", "Stopped", "Hibernated", "Deleting",
    ]
    private static let startingPhases: Set<String> = ["Pending", "Bootstrapping"]

    let cluster: Overview.Cluster
    /// Most urgent first.
    let problems: [Problem]
    let severity: Severity

    init(_ cluster: Overview.Cluster) {
        let status = cluster.status
        let isStopped = Self.stoppedPhases.contains(status.phase)
        let isStarting = Self.startingPhases.contains(status.phase)
        let isChanging = isStarting || status.condition(.progressing)?.status == .true
        var found: [Problem] = []
        func check(
            _ kind: Condition.Kind,
            _ value: Condition.Status,
            _ severity: Severity,
            _ title: String
        ) {
            guard let condition = status.condition(kind), condition.status == value else { return }
            // Several conditions often report one cause.
            if found.contains(where: { $0.condition.message == condition.message }) { return }
            found.append(Problem(severity: severity, title: title, condition: condition))
        }
        if cluster.isExternal, !isStopped, status.condition(.quorumHealthy)?.status != .true {
            // Its own clients may still reach it.
            check(.quorumHealthy, .false, .critical, "The operator cannot read the etcd")
            check(.quorumHealthy, .unknown, .critical, "The operator cannot read the etcd")
        } else if !isStopped, !isStarting, status.phase != "Standby" {
            check(.available, .false, .critical, "Clients cannot write")
            check(.available, .unknown, .critical, "Availability is unknown")
        }
        check(.dataConsistent, .false, .critical, "Members hold different data")
        check(.degraded, .true, .warning, "Degraded")
        check(.certificatesValid, .false, .warning, "Certificates are unusable")
        check(.backupHealthy, .false, .warning, "Backups are unhealthy")
        if cluster.isExternal, !isStopped, !isStarting, status.backup?.recoverable == nil {
            // Backups are all that the operator does for it.
            check(.backupHealthy, .unknown, .warning, "The etcd is not backed up")
        }
        if status.backup?.message != nil {
            // After a failed attempt, the condition stays true until a backup is overdue.
            check(.backupHealthy, .true, .warning, "Backups have a problem")
        }
        check(.restoreDrillPassed, .false, .warning, "The restore drill failed")
        check(.specMissing, .true, .warning, "The spec is missing")
        // Ready is also false during an orderly change, and for each problem of the members.
        let isRejected = status.condition(.ready)?.reason == "SpecRejected"
        let isExplained = found.contains { problem in
            problem.severity == .critical || problem.condition.type == .degraded
        }
        let isExpected = isStopped || isChanging || isExplained
        if isRejected || !isExpected {
            check(.ready, .false, .warning, "The spec is not met")
        }
        self.cluster = cluster
        problems = found
        if status.phase == "Unreadable" {
            severity = .critical
        } else if let worst = found.first {
            severity = worst.severity
        } else if isStopped {
            severity = .stopped
        } else {
            severity = isChanging ? .changing : .healthy
        }
    }

    /// The worst problem, or else the phase. No other problem hides unhealthy backups.
    var headline: String {
        guard let worst = problems.first else { return cluster.status.phase }
        let areFailing = cluster.status.condition(.backupHealthy)?.needsAttention == true
        let isHidden = areFailing && worst.condition.type != .backupHealthy
        return isHidden ? "\(worst.title); backups are unhealthy" : worst.title
    }

    /// Whether a problem's message has this sentence, in the part that the page does not withhold.
    func mentions(_ sentence: String) -> Bool {
        let visible = Redaction.apply(to: sentence)
        return problems.contains { Redaction.apply(to: $0.condition.message).contains(visible) }
    }

    func precedes(_ other: ClusterAssessment) -> Bool {
        if severity != other.severity { return severity.rank < other.severity.rank }
        return cluster.name < other.cluster.name
    }
}
