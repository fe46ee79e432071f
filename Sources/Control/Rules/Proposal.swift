package import ClusterModel

/// A plan that a rule would like to run. `DisruptionBudget` decides whether it does.
package struct Proposal {
    var plan: Plan
    /// The disruptive step that the plan prepares. Preparing is pointless while it is refused.
    var goal: Step?

    package init(_ plan: Plan) {
        self.plan = plan
    }

    static func act(
        _ step: Step,
        because reason: String,
        _ phase: Plan.Phase = .recovering
    ) -> Proposal {
        act([step], because: reason, phase)
    }

    static func act(
        _ steps: [Step],
        because reason: String,
        _ phase: Plan.Phase = .recovering
    ) -> Proposal {
        // An exit triggers a reconcile by itself; other results are observed at once.
        let delay: Duration =
            steps.contains(where: \.endsProcess) ? .seconds(1) : .milliseconds(100)
        return Proposal(Plan(steps: steps, reason: reason, phase: phase, recheckAfter: delay))
    }

    static func act(
        _ step: RebuildStep,
        because reason: String,
        _ phase: Plan.Phase = .recovering
    ) -> Proposal {
        act(.rebuild(step), because: reason, phase)
    }

    /// Something is in progress and needs only time.
    static func wait(
        for what: String,
        because reason: String,
        _ phase: Plan.Phase = .recovering,
        recheckAfter: Duration = .seconds(2)
    ) -> Proposal {
        Proposal(Plan(reason: reason, waitingFor: what, phase: phase, recheckAfter: recheckAfter))
    }

    /// Nothing will happen until a user changes something.
    static func refuse(
        _ blocker: Reason,
        because reason: String,
        _ phase: Plan.Phase = .refused
    ) -> Proposal {
        Proposal(Plan(reason: reason, blockedBy: blocker, phase: phase, recheckAfter: .seconds(10)))
    }

    /// A refusal whose wait has the note's remedy.
    static func refuse(for note: Note, _ phase: Plan.Phase = .refused) -> Proposal {
        var proposal = refuse(note.reason, because: note.message, phase)
        proposal.plan.blockingNote = note
        return proposal
    }

    func preparing(_ step: Step) -> Proposal {
        var proposal = self
        proposal.goal = step
        return proposal
    }

    func during(_ phase: Plan.Phase) -> Proposal {
        var proposal = self
        proposal.plan.phase = phase
        return proposal
    }
}

extension Plan {
    /// `spec.paused`: observe and report, but change nothing.
    static let paused = Proposal.refuse(.paused, because: "spec.paused is true", .paused).plan
}
