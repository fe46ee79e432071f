import ClusterAPI
import Controller
import KubernetesAPI
import Logging
import Planning
import Synchronization

/// Expands the members' PVCs to `spec.storage.size`. A failure is retried every minute, since an
/// administrator may allow expansion or raise a quota later.
final class ClaimGrowth: Sendable {
    private struct Attempt {
        let size: Quantity
        let at: Duration
        let isRefusalReported: Bool
    }

    private let context: ClusterContext
    private let events: StatusPublisher
    private let lastAttempt = Mutex<Attempt?>(nil)

    init(_ context: ClusterContext, events: StatusPublisher) {
        self.context = context
        self.events = events
    }

    func grow(_ record: ClusterRecord) async {
        guard let size = record.accepted.spec.storage.size else { return }
        let now = context.clocks.monotonicNow()
        var isReported = false
        if let last = lastAttempt.withLock({ $0 }), last.size == size {
            if now - last.at < Duration.seconds(60) { return }
            isReported = last.isRefusalReported
        }
        let small = ObjectReader(context: context).cachedClaims(of: record).filter { claim in
            record.staying.contains { $0.name == claim.member } && claim.canGrow(to: size)
        }
        if small.isEmpty { return }
        for claim in small {
            guard let error = await grow(claim, to: size), !isReported else { continue }
            guard error.status == 403 || error.status == 422 else {
                context.logger.warning("cannot expand a PVC", metadata: ["error": "\(error)"])
                continue
            }
            let message =
                "cannot expand PVC \(claim.name) to \(size): \(error.message); check the "
                + "StorageClass's allowVolumeExpansion and the namespace's quota"
            await events.warn(.expansionRefused, message)
            isReported = true
        }
        let attempt = Attempt(size: size, at: now, isRefusalReported: isReported)
        lastAttempt.withLock { $0 = attempt }
    }

    private func grow(_ claim: ClaimView, to size: Quantity) async -> APIError? {
        var patch: Object = [:]
        // The PVC may have been enlarged further since it was cached.
        patch["metadata", "resourceVersion"] = .string(claim.resourceVersion)
        patch["spec", "resources", "requests", "storage"] = .string("\(size)")
        let namespace = context.name.namespace
        do throws(APIError) {
            try await context.api.mergePatch(.claims, namespace: namespace, name: claim.name, patch)
            context.logger.info("expanding PVC \(claim.name) to \(size)")
            return nil
        } catch {
            return error
        }
    }
}

extension ClaimView {
    /// It is bound, and neither requests nor has that much.
    fileprivate func canGrow(to size: Quantity) -> Bool {
        guard isBound, !isTerminating else { return false }
        return sizes.allSatisfy { text in (try? Quantity(parsing: text)).map { $0 < size } ?? false
        }
    }
}
