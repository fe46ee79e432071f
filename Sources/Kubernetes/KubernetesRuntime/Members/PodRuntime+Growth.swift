import ClusterAPI
import Controller
import KubernetesAPI
import Logging
import Planning
import Synchronization

extension PodRuntime {
    /// The last attempt to expand PVCs.
    struct Growth: Sendable {
        let size: Quantity
        let at: Duration
        let isRefusalReported: Bool
    }

    /// Expands the members' PVCs to `spec.storage.size`. A failure is retried every minute, since
    /// an administrator may allow expansion or raise a quota later.
    func growClaims(_ record: ClusterRecord) async {
        guard let size = record.accepted.spec.storage.size else { return }
        let now = context.clocks.monotonicNow()
        var isReported = false
        if let last = memory.withLock({ $0.growth }), last.size == size {
            if now - last.at < Duration.seconds(60) { return }
            isReported = last.isRefusalReported
        }
        let names: [String] = record.staying.map { objects(record).claimName(of: $0.name) }
        let small = context.claims().filter { names.contains($0.name) && $0.canGrow(to: size) }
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
            await records.publisher.warn(.expansionRefused, message)
            isReported = true
        }
        let attempt = Growth(size: size, at: now, isRefusalReported: isReported)
        memory.withLock { $0.growth = attempt }
    }

    private func grow(_ claim: Object, to size: Quantity) async -> APIError? {
        var patch: Object = [:]
        // The PVC may have been enlarged further since it was cached.
        patch["metadata", "resourceVersion"] = .string(claim.resourceVersion)
        patch["spec", "resources", "requests", "storage"] = .string("\(size)")
        do throws(APIError) {
            try await context.api.mergePatch(.claims, namespace: namespace, name: claim.name, patch)
            context.logger.info("expanding PVC \(claim.name) to \(size)")
            return nil
        } catch {
            return error
        }
    }
}

extension Object {
    /// This PVC is bound, and neither requests nor has that much.
    fileprivate func canGrow(to size: Quantity) -> Bool {
        guard statusPhase == "Bound", !isTerminating else { return false }
        let request = self["spec", "resources", "requests", "storage"]
        for value in [request, self["status", "capacity", "storage"]] {
            guard let text = value.stringValue else { continue }
            guard let current = try? Quantity(parsing: text), current < size else { return false }
        }
        return true
    }
}
