import ClusterAPI
import ClusterModel
import Controller
import Synchronization

/// One cluster's view of the spec files.
final class CatalogSpecs: SpecProvider {
    private let name: ClusterName
    private let catalog: @Sendable () async -> SpecCatalog
    /// The catalog behind the last `current`: a refusal is about that text, not a later edit.
    private let lastCatalog = Mutex(SpecCatalog())
    private let lastRejection = Mutex<SpecRejection?>(nil)

    init(of name: ClusterName, catalog: @escaping @Sendable () async -> SpecCatalog) {
        self.name = name
        self.catalog = catalog
    }

    var rejection: SpecRejection? { lastRejection.withLock { $0 } }

    func current(at now: Duration) async -> DeclaredSpec? {
        let specs = await catalog()
        lastCatalog.withLock { $0 = specs }
        guard let declared = entry(in: specs) else { return nil }
        var spec = DeclaredSpec(declared.cluster, source: declared.file) {
            (record: ClusterRecord) throws(SpecProblem) -> ResolvedSpec in
            try declared.declaration.resolved(for: record)
        }
        spec.sourceIdentity = declared.folder
        spec.missing = specs.missing(name, at: now)
        spec.rejection = specs.rejection(name)
        spec.readError = specs.outOfReach(name)
        spec.warnings = declared.declaration.warnings
        spec.describe = { [file = declared.file] in $0.described(in: file) }
        spec.backupRequests = specs.backups(of: name)
        spec.knowsAllBackupRequests = specs.knowsAllDeclarations(of: name)
        spec.users = specs.users(of: name)
        return spec
    }

    func report(refusal: String?) async {
        let specs = lastCatalog.withLock { $0 }
        guard let declared = entry(in: specs) else { return }
        let refused = refusal.map { specs.refusal(of: declared, because: $0) }
        lastRejection.withLock { $0 = refused }
    }

    private func entry(in specs: SpecCatalog) -> SpecCatalog.AcceptedSpec? {
        specs.clusters.first { $0.cluster.name == name }
    }
}
