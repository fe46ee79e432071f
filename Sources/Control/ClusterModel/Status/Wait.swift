import ClusterAPI

/// Something that keeps a cluster from its spec. The cluster is `Reconciling` until the deadline,
/// and `Stalled` after it.
package struct Wait: Hashable, Sendable {
    /// Identifies a wait across reconciles, in which its message may vary.
    package struct Cause: Hashable, Sendable {
        package let reason: Reason
        /// Empty if it is about the cluster as a whole.
        package let member: String
    }

    package let cause: Cause
    package let message: String
    /// Zero if the wait cannot end by itself.
    package let deadline: Duration
    package let remedy: Remedy
    /// The wait is part of work in progress, so its time counts from the last progress.
    let isUnderway: Bool
    /// Something is broken, and only a user can mend it.
    let needsUser: Bool
}

extension Plan {
    /// Everything that the cluster waits for, the most informative first. A cluster that does not
    /// match its spec always has a wait, even if no rule has said why.
    ///
    /// - Parameter failure: The error of this reconcile.
    package func waits(_ seen: Observation, failure: String? = nil) -> [Wait] {
        let limits = WaitLimits(seen)
        func wait(
            _ reason: Reason,
            _ message: String,
            _ deadline: Duration,
            _ remedy: Remedy,
            member: String = "",
            isUnderway: Bool = false,
            needsUser: Bool = false
        ) -> Wait {
            let cause = Wait.Cause(reason: reason, member: member)
            return Wait(
                cause: cause,
                message: message,
                deadline: deadline,
                remedy: remedy.sparing(irreplaceable),
                isUnderway: isUnderway,
                needsUser: needsUser
            )
        }
        func converted(_ note: Note) -> Wait {
            wait(
                note.reason,
                note.message,
                limits.deadline(of: note),
                note.remedy ?? limits.remedy(for: note),
                member: note.member,
                isUnderway: note.weight == .underway,
                needsUser: note.weight == .degraded && note.needsUser
            )
        }
        let others = notes.filter { !$0.isForUser }
        var all: [Wait] = notes.filter(\.isForUser).map(converted)
        if let blockedBy, blockedBy != .paused {
            let remedy = blockingNote.flatMap(limits.remedy(forRefusal:))
            all.append(
                wait(blockedBy, reason, limits.deadline(ofRefusal: blockedBy), remedy ?? .asStated)
            )
        }
        let remedy = seen.seedAbsence?.remedyForPod ?? .investigate
        // The old members' problems explain why a recovery began, but not what holds it up.
        if seen.isSwitching, let seed = seen.seedAbsence, !seed.isTransient {
            all.append(wait(.noProgress, seed.message, limits.healing, remedy, isUnderway: true))
        }
        all += others.filter { $0.weight == .degraded }.map(converted)
        if let failure { all.append(wait(.stepFailed, failure, limits.healing, .investigate)) }
        let underway = others.filter { $0.weight == .underway }
        // A note about a member is more specific than one about a rollout or a replacement.
        all += (underway.filter { $0.member != "" } + underway.filter { $0.member == "" })
            .map(converted)
        let what = waitingFor.map { "waiting for \($0): \(reason)" } ?? reason
        return all + [wait(.noProgress, what, limits.healing, remedy, isUnderway: true)]
    }
}

extension Remedy {
    /// The member that this advises to replace.
    package var replacedMember: String? {
        switch self {
        case .replace(let name), .makeRoom(let name): name
        default: nil
        }
    }

    /// This remedy, or the next best if it would replace one of these members.
    package func sparing(_ members: Set<String>) -> Remedy {
        guard let name = replacedMember, members.contains(name) else { return self }
        return self == .makeRoom(name) ? .addCapacity : .investigate
    }
}

extension UnavailableReason {
    /// Nil unless this keeps a Pod from running, for a known cause.
    package var remedyForPod: Remedy? {
        if isTransient { return nil }
        if let remedy { return remedy }
        if awaits == .node || cause == .noRoom { return .addCapacity }
        return cause == .podCannotRun ? .correctSpec("spec.image or spec.pod") : nil
    }
}

extension Note {
    /// Only a user can resolve it.
    package var isForUser: Bool {
        weight == .unmet || needsUser || weight == .degraded && reason == .outOfMemory
    }
}

/// The deadline and the remedy of each kind of wait.
private struct WaitLimits {
    /// Reasons that other controllers resolve some time after an installation, by supplying Secrets
    /// or a cloud role's access to the backup store.
    private static let supplied: Set<Reason> = [
        .certificatesInvalid, .passwordUnusable, .bootstrapBlocked,
    ]

    private let seen: Observation
    private let isOnKubernetes: Bool
    /// Long enough for the operator to wait for a node, and to replace a member that got none.
    let healing: Duration

    init(_ seen: Observation) {
        self.seen = seen
        isOnKubernetes = seen.isOnKubernetes
        let own = seen.spec.healing
        healing = own.nodeTimeout + own.replaceAfter + own.unhealthyAfter
    }

    func deadline(ofRefusal reason: Reason) -> Duration {
        isOnKubernetes && Self.supplied.contains(reason) ? .seconds(180) : .zero
    }

    func deadline(of note: Note) -> Duration {
        if note.isForUser { return note.mayPass ? healing : deadline(ofRefusal: note.reason) }
        // Like a Secret, a ServiceAccount or a policy exception may come after the spec.
        if note.remedy == .admitPod { return min(healing, .seconds(180)) }
        return switch note.reason {
        case .externalUnreachable: .seconds(180)
        case .quorumLost: healing + seen.spec.healing.quorumLoss.after
        case .everythingLost: healing + seen.spec.healing.dataLoss.after
        default: healing
        }
    }

    /// Nil unless more is known than the refusal's message says.
    func remedy(forRefusal note: Note) -> Remedy? {
        if case .replace = remedy(for: note) { remedy(for: note) } else { note.remedy }
    }

    func remedy(for note: Note) -> Remedy {
        if note.isForUser, !note.mayPass { return .asStated }
        switch note.reason {
        case .configurationRefused, .binaryMissing: return .correctSpec("the members' settings")
        case .memberUnhealthy, .replacementHeld, .diskFailure, .dataLost, .dataDamaged, .slowDisk:
            let mayReplace = !note.member.isEmpty && VoterSet(seen).hasQuorum
            return mayReplace ? .replace(note.member) : .investigate
        default: return .investigate
        }
    }
}

extension Observation {
    fileprivate var isSwitching: Bool {
        if case .read(let record) = record { record.activity.recovery != nil } else { false }
    }

    var isOnKubernetes: Bool {
        if case .read(let record) = record { record.isOnKubernetes } else { false }
    }
}
