import ClusterAPI
package import ClusterModel
package import Controller
package import KubernetesAPI
package import Logging
import Synchronization

/// Supplies a worker with the spec of its EtcdCluster.
///
/// The worker asks once, at the start of each reconcile. That is the only time at which none of
/// its writes is in flight, so deferred writes of the record and the status are made here too.
package struct ResourceSpecs: SpecProvider {
    private let resource: @Sendable () -> Object?
    private let records: ConfigMapRecords
    private let logger: Logger
    private let decoder = SpecDecoder()
    /// For a cluster whose defaults are not the current ones.
    private let pinnedDecoder = SpecDecoder()
    var backupRequests: @Sendable () -> [EtcdBackup] = { [] }
    package var users: @Sendable () -> DeclaredUsers = { DeclaredUsers() }

    /// - Parameter resource: Reads the cached EtcdCluster; nil once it is deleted.
    package init(
        records: ConfigMapRecords,
        logger: Logger,
        resource: @escaping @Sendable () -> Object?
    ) {
        self.resource = resource
        self.records = records
        self.logger = logger
    }

    package func current(at now: Duration) async -> DeclaredSpec? {
        guard let object = resource(), !records.isSuperseded else { return nil }
        await logger.warnOnFailure("cannot check the cluster record") {
            try await records.checkIfDue()
        }
        if records.isSuperseded { return nil }
        await flushStatus()

        let decoded = decoder.decode(object)
        if var cluster = decoded.resource {
            cluster.metadata.shownGeneration = object.generation
            records.publisher.observe(generation: object.generation)
            records.declare(cluster.spec)
            var spec = declare(cluster, in: object)
            spec.warnings = decoded.warnings
            return spec
        }
        var rejection = decoded.errors.map { Self.describe($0) }.joined(separator: "; ")
        do throws(OperatorError) {
            if let record = try await records.load() {
                records.publisher.observe(generation: object.generation)
                var spec = declare(record.accepted, in: nil)
                spec.rejection = rejection
                return spec
            }
        } catch {
            rejection += "; \(error)"
        }
        await records.publisher.reject(generation: object.generation, because: rejection)
        await flushStatus()
        return nil
    }

    /// The status and an Event already show a refusal.
    package func report(refusal: String?) async {}

    /// - Parameter object: Nil for the last accepted spec.
    private func declare(_ cluster: EtcdCluster, in object: Object?) -> DeclaredSpec {
        var spec = DeclaredSpec(cluster, source: "etcdcluster \(records.name)") {
            [decoder, pinnedDecoder, records] (record) throws(SpecProblem) -> ResolvedSpec in
            var current = record.accepted
            defer { Self.publishURL(of: current, records) }
            var next = try record.resolve(cluster) { defaults in
                let cache = defaults == nil ? decoder : pinnedDecoder
                return object.map { cache.decode($0, defaults: defaults) }
            }
            next.cluster.spec.restartedAt = record.restartedAt(declared: cluster.spec.restartedAt)
            if object != nil, record.ignoresSecurityContext(of: cluster.spec) {
                next.warnings.append(Self.ignoredSecurityContext)
            }
            current = next.cluster
            return next
        }
        spec.describe = Self.describe
        records.publisher.setEngine(of: cluster.spec)
        if records.loaded == nil { Self.publishURL(of: cluster, records) }
        spec.backupRequests = backupRequests()
        spec.users = users()
        spec.replacementRequest = resource()?.annotations[ReplacementStatus.annotation]
        return spec
    }

    private static func publishURL(of cluster: EtcdCluster, _ records: ConfigMapRecords) {
        if cluster.spec.isExternal { return }
        records.publisher.setServiceURL(cluster.spec.serviceURL(of: cluster.name))
    }

    private static let ignoredSecurityContext = SpecProblem(
        severity: .warning,
        path: "spec.pod.securityContext",
        message: "{} has no effect, because it had none when this cluster was created; write "
            + "{runAsNonRoot: true} to drop the default IDs",
        mark: nil
    )

    private func flushStatus() async {
        do throws(OperatorError) {
            try await records.publisher.flush()
        } catch {
            logger.error("cannot write the status", metadata: ["error": "\(error)"])
        }
    }

    @Sendable private static func describe(_ problem: SpecProblem) -> String {
        problem.path.isEmpty ? problem.message : "\(problem.path): \(problem.message)"
    }
}

/// Decodes and validates an EtcdCluster only when its declaration has changed.
private final class SpecDecoder: Sendable {
    private let last = Mutex<(Object, defaults: EtcdCluster?, Decoded<EtcdCluster>)?>(nil)

    func decode(
        _ resource: Object,
        defaults: EtcdCluster? = nil
    ) -> Decoded<EtcdCluster> {
        var declared = resource.keeping("metadata", "spec")
        declared["metadata", "resourceVersion"] = .null
        if case (declared, defaults, let known)? = last.withLock({ $0 }) { return known }
        let decoded = EtcdCluster.decode(served: declared.tree, defaults: defaults)
        last.withLock { $0 = (declared, defaults, decoded) }
        return decoded
    }
}
