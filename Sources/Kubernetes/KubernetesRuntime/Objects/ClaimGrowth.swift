import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import Synchronization

/// Expands a cluster's PVCs to the size that `VolumeSizes` gives them. A failure is retried every
/// minute, since an administrator may allow expansion or raise a quota later. A member whose
/// class has no expansion is left to the planner, which moves it.
final class ClaimGrowth: Sendable {
    struct SizeRequest: Sendable {
        let claim: ClaimView
        let sizes: VolumeSizes
        /// In bytes.
        let need: Int64
        /// Nil if it is unknown.
        var free: Int64?
        /// False for the only member of a cluster.
        var isReplaceable = true
        /// The planner would move the member to get the spec's size.
        var mayMove = false

        /// An admission webhook may have lowered the size, and would do so again.
        fileprivate var wouldGainByMoving: Bool {
            mayMove && claim.canGrow(to: sizes.initial)
                && (claim.askedBytes ?? 0) < sizes.initial.bytes
        }
    }

    private struct Attempt {
        let size: Quantity
        let at: Duration
        /// Why Kubernetes has refused; nil after a success or a transient failure.
        var refusal: String?
        var pending: [String] = []
        /// The PVC's class has no expansion, so none was requested.
        var isFixed = false
    }

    private let context: ClusterContext
    private let applier: ObjectApplier
    private let status: StatusPublisher
    /// By the PVC's name.
    private let attempts = Mutex<[String: Attempt]>([:])

    private let problems = Mutex<(notes: [Note], warnings: [String])>(([], []))
    private let undersized = Mutex<Set<String>>([])

    init(_ context: ClusterContext, applier: ObjectApplier, status: StatusPublisher) {
        self.context = context
        self.applier = applier
        self.status = status
    }

    /// Notes on expansions that the storage driver failed, and on refused ones that the spec asks
    /// for.
    var notes: [Note] { problems.withLock { $0.notes } }

    var warnings: [String] { problems.withLock { $0.warnings } }

    var undersizedMembers: Set<String> { undersized.withLock { $0 } }

    /// Returns the expansions that have failed or are in progress, for `status.plan.objects`.
    func grow(_ demands: [SizeRequest]) async -> [String] {
        let earlier = attempts.withLock { $0 }
        let now = context.clocks.monotonicNow()
        var current: [String: Attempt] = [:]
        var warnings: [String] = []
        var pending: [String] = []
        var moving: Set<String> = []
        var notes = demands.compactMap(Self.failure)
        for demand in demands {
            let (claim, size) = (demand.claim, demand.sizes.size(for: demand.need))
            guard demand.sizes.isEnforced, claim.canGrow(to: size) else {
                if let warning = Self.shortage(of: demand) { warnings.append(warning) }
                if let requested = claim.unfinishedExpansion {
                    pending.append("expand PVC \(claim.name) to \(requested): in progress")
                }
                continue
            }
            let last = earlier[claim.name].flatMap { $0.size == size ? $0 : nil }
            var attempt = last ?? Attempt(size: size, at: now)
            if last == nil || now - attempt.at >= .seconds(60) {
                if demand.wouldGainByMoving, await isFixed(claim, asBefore: attempt.isFixed) {
                    attempt = Attempt(size: size, at: now, isFixed: true)
                } else {
                    attempt = await expand(demand, to: size, at: now)
                }
                if let refusal = attempt.refusal, last?.refusal == nil {
                    await status.warn(.expansionRefused, refusal)
                }
            }
            current[claim.name] = attempt
            pending += attempt.pending
            if attempt.isFixed, demand.wouldGainByMoving, let member = claim.member {
                moving.insert(member)
            }
            guard let refusal = attempt.refusal else { continue }
            warnings.append(refusal)
            if claim.canGrow(to: demand.sizes.initial), claim.member != nil {
                notes.append(Note(.unmet, .expansionRefused, refusal))
            }
        }
        attempts.withLock { [current] in $0 = current }
        problems.withLock { [notes, warnings] in $0 = (notes, warnings) }
        undersized.withLock { [moving] in $0 = moving }
        return pending
    }

    /// Whether the PVC's class exists and lacks `allowVolumeExpansion`.
    private func isFixed(_ claim: ClaimView, asBefore before: Bool) async -> Bool {
        guard let name = claim.storageClass, !name.isEmpty else { return false }
        do throws(OperatorError) {
            guard let found = try await context.api.read(.storageClasses, name, in: nil) else {
                return false
            }
            return found["allowVolumeExpansion"] != true
        } catch {
            context.warn("cannot tell whether StorageClass \(name) expands volumes", error)
            return before
        }
    }

    private func expand(_ demand: SizeRequest, to size: Quantity, at now: Duration) async -> Attempt
    {
        let claim = demand.claim
        let why = size == demand.sizes.initial ? "the spec asks for it" : "it needs more free space"
        let action = ObjectAction(.expandClaim(claim, to: size), for: claim.name, because: why)
        let outcome = await applier.apply([action], for: .upkeep)
        var attempt = Attempt(size: size, at: now, pending: outcome.pending)
        guard let error = outcome.failures[claim.name] else { return attempt }
        guard error.code == .refused else {
            context.warn("cannot expand a PVC", error)
            return attempt
        }

        attempt.refusal =
            "cannot expand PVC \(claim.name) to \(size): \(error.what); check the "
            + "namespace's quota and the StorageClass's allowVolumeExpansion, or "
            + Self.replacement(for: demand)
        return attempt
    }

    private static func failure(of demand: SizeRequest) -> Note? {
        guard let size = demand.claim.unfinishedExpansion, let cause = demand.claim.expansionError
        else { return nil }
        let message =
            "cannot expand PVC \(demand.claim.name) to \(size): \(cause); mend that, or "
            + replacement(for: demand)
        return Note(.unmet, .expansionRefused, message)
    }

    private static func replacement(for demand: SizeRequest) -> String {
        let first = demand.isReplaceable ? "" : "scale to three members, and then "
        let steps =
            demand.claim.member.map { "\(first)run `kubectl etcd-operator replace \($0)`" }
            ?? "take a backup, which uploads what only this PVC has, and then delete the PVC "
            + "and the work Pod"
        return "\(steps) to get a new volume of that size"
    }

    /// A warning if the volume is three quarters full and will not grow.
    private static func shortage(of demand: SizeRequest) -> String? {
        guard let capacity = demand.claim.capacity, let free = demand.free,
            free < capacity.bytes / 4
        else { return nil }
        let remedy =
            demand.claim.unfinishedExpansion != nil
            ? "its expansion has not finished; see the PVC's events"
            : "raise spec.storage.size, or spec.storage.maxSize to let it grow by itself"
        return "PVC \(demand.claim.name) is more than three quarters full; \(remedy)"
    }
}

extension ClaimView {
    /// The requested size, while the volume is smaller.
    fileprivate var unfinishedExpansion: Quantity? {
        guard let capacity, let requestedSize, capacity < requestedSize else { return nil }
        return requestedSize
    }

    /// Whether the PVC is bound, and both its request and its capacity are below `size`.
    fileprivate func canGrow(to size: Quantity) -> Bool {
        guard isBound, !isTerminating, let requestedSize else { return false }
        return max(requestedSize, capacity ?? requestedSize) < size
    }
}
