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
}

/// What a user can do to end a wait.
package enum Remedy: Hashable, Sendable {
    /// The wait's message already states the remedy.
    case asStated
    case correctSpec(String)
    /// A node or a volume is lacking.
    case addCapacity
    /// The member is unreachable, and the cluster cannot proceed until the state of its data is
    /// known.
    case declareLost(String)
    case replace(String)
    /// Nothing more is known.
    case investigate

    /// The advice, with the commands of the cluster's runtime; nil if the message has it.
    func advice(for cluster: ClusterName, onKubernetes: Bool) -> String? {
        let program = onKubernetes ? "kubectl etcd-operator" : "etcd-operator"
        func argument(_ member: String) -> String {
            ClusterName(namespace: cluster.namespace, name: member).argument
        }
        return switch self {
        case .asStated: nil
        case .correctSpec(let field): "correct \(field)"
        case .addCapacity:
            "add a node or a volume that fits the Pod, or correct spec.pod or spec.storage"
        case .declareLost(let member):
            "bring \(member) back, or if it is stopped and its data is lost for good, add its ID "
                + "to the annotation etcd-operator.dev/lost-members"
        case .replace(let member):
            "to give up on \(member), run `\(program) replace \(argument(member))`"
        case .investigate: "see `\(program) describe \(cluster.argument)` and the members' logs"
        }
    }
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
            isUnderway: Bool = false
        ) -> Wait {
            let cause = Wait.Cause(reason: reason, member: member)
            return Wait(
                cause: cause,
                message: message,
                deadline: deadline,
                remedy: remedy,
                isUnderway: isUnderway
            )
        }
        func converted(_ note: Note) -> Wait {
            wait(
                note.reason,
                note.message,
                limits.deadline(of: note),
                note.remedy ?? limits.remedy(for: note),
                member: note.member,
                isUnderway: note.weight == .underway
            )
        }
        let others = notes.filter { !$0.isForUser }
        var all: [Wait] = notes.filter(\.isForUser).map(converted)
        if let blockedBy, blockedBy != .paused {
            let remedy = notes.first { $0.message == reason }.flatMap(limits.remedy(forRefusal:))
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

extension UnavailableReason {
    /// Nil unless this keeps a Pod from running, for a known cause.
    package var remedyForPod: Remedy? {
        if isTransient { return nil }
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
