package import ClusterAPI

/// What to do next about one cluster, why, and what it is waiting for.
package struct Plan: Hashable, Sendable {
    /// To be persisted before any step. The plan already assumes them.
    package var facts: [Fact] = []
    /// To be executed in order. At most one is disruptive.
    package var steps: [Step]
    /// Backup jobs that are due. They run in the background and disrupt no member.
    package var jobs: [BackgroundJob] = []
    /// No restore needs the fetched snapshot any more.
    package var dropsFetchedSnapshot = false
    /// See `PlanStatus.restoreCaveat`.
    package var restoreCaveat: String?
    /// The observed request, with the reason if it is refused.
    package var replacement: ReplacementStatus?
    /// Members that no wait may advise to replace, because that would be refused now.
    package var irreplaceable: Set<String> = []
    package var reason: String
    /// For steps that have a reason of their own.
    package var reasons: [Step: String] = [:]
    package var waitingFor: String?
    package var blockedBy: Reason?
    /// The note that `blockedBy` and `reason` repeat; nil if the refusal has none.
    package var blockingNote: Note?
    /// What the user should know, from every rule that ran.
    package var notes: [Note]
    package var phase: Phase
    /// When to reconcile again if nothing triggers it sooner.
    package var recheckAfter: Duration

    package enum Phase: String, Hashable, Sendable {
        case pending = "Pending"
        case bootstrapping = "Bootstrapping"
        case standby = "Standby"
        case running = "Running"
        case recovering = "Recovering"
        case scaling = "Scaling"
        case rollingOut = "RollingOut"
        case paused = "Paused"
        case stopping = "Stopping"
        case stopped = "Stopped"
        case hibernated = "Hibernated"
        case deleting = "Deleting"
        case refused = "Refused"
    }

    package init(
        steps: [Step] = [],
        reason: String,
        waitingFor: String? = nil,
        blockedBy: Reason? = nil,
        notes: [Note] = [],
        phase: Phase,
        recheckAfter: Duration
    ) {
        self.steps = steps
        self.reason = reason
        self.waitingFor = waitingFor
        self.blockedBy = blockedBy
        self.notes = notes
        self.phase = phase
        self.recheckAfter = recheckAfter
    }

    /// The operator is changing the cluster, or waiting for a change to take effect.
    package var isChanging: Bool { !steps.isEmpty || waitingFor != nil }

    package func reason(for step: Step) -> String { reasons[step] ?? reason }
}

/// Something the user should know. Notes become conditions and events.
package struct Note: Hashable, Sendable {
    package enum Weight: Hashable, Sendable {
        /// Something is broken.
        case degraded
        /// The spec asks for something that the operator will not do as things stand.
        case unmet
        /// The spec asks for something that is in progress.
        case underway
        /// The cluster is as specified, but a user may need to act. It changes no condition.
        case advice
    }

    package var weight: Weight
    package var reason: Reason
    package var message: String
    /// Empty if the note is about the cluster as a whole.
    package var member: String
    /// The problem needs a user's action, so the cluster is `Stalled`, as with any `unmet` note.
    package var needsUser = false
    /// Although the note is `unmet`, healing or the platform may still resolve it.
    package var mayPass = false
    /// Nil for the reason's default remedy.
    package var remedy: Remedy?

    package init(_ weight: Weight, _ reason: Reason, _ message: String, member: String = "") {
        self.weight = weight
        self.reason = reason
        self.message = message
        self.member = member
    }

    /// Both describe the same problem. The message about a member may vary between reconciles.
    package func isAbout(_ other: Note) -> Bool {
        guard reason == other.reason, member == other.member else { return false }
        return !member.isEmpty || message == other.message
    }
}

/// `1 member`, `3 members`.
package func counted(_ count: Int, _ noun: String) -> String {
    "\(count) \(noun)\(count == 1 ? "" : "s")"
}
