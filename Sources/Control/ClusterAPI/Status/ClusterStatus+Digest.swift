extension ClusterStatus {
    /// The conditions that need attention, except those whose message is part of another's.
    package var distinctProblems: [Condition] {
        var kept: [Condition] = []
        for problem in conditions where problem.needsAttention {
            if kept.mentions(problem.message) { continue }
            kept.removeAll { problem.message.contains($0.message) }
            kept.append(problem)
        }
        return kept
    }

    /// `Ready`, and then the conditions of backups and those that are abnormal.
    package var notableConditions: [Condition] {
        let isReady = condition(.ready)?.status == .true
        let others = conditions.filter { other in
            switch other.type {
            case .backupHealthy, .restoreDrillPassed: return true
            case .available: return !isReady || other.status != .true
            case .degraded, .stalled, .specMissing: return other.status != .false
            case .dataConsistent, .certificatesValid:
                return other.status != .true
            // These repeat `Ready`, `Available` or the plan.
            case .ready, .reconciling, .quorumHealthy, .progressing: return false
            }
        }
        return conditions.filter { $0.type == .ready } + others
    }
}

extension [Condition] {
    /// Whether one of the messages already has this sentence.
    package func mentions(_ sentence: String) -> Bool {
        !sentence.isEmpty && contains { $0.message.contains(sentence) }
    }
}

extension PlanStatus {
    /// The operator has nothing to do, and waits for nothing.
    package var isIdle: Bool {
        let hasWork: Bool = jobs?.isEmpty == false || objects?.isEmpty == false
        return !hasWork && next == nil && waitingFor == nil && blockedBy == nil
    }
}
