import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller

/// Rewrites job messages in Kubernetes terms. Jobs read `WorkMounts.localSpec`, so they name files,
/// fields and commands that a Kubernetes user does not have.
struct JobMessages: Sendable {
    /// Applied in order.
    private let replacements: [(old: String, new: String)]

    init(mounts: WorkMounts) {
        let secrets = mounts.copies.map { ($0.path, "Secret \($0.reference.name)") }
        replacements = Self.names + Self.phrases.map { ($0.rawValue, $1) } + secrets
    }

    /// The command, and the fields that name a Secret in place of a file.
    private static let names: [(String, String)] =
        [
            ("`etcd-operator ", "`kubectl etcd-operator "),
            ("auth.credentialsFile", "auth.credentialsSecretRef"),
            ("encryption.keyFile", "encryption.keySecretRef"),
        ]
        + ClusterSpec.Backup.Service.allCases.map(\.rawValue).flatMap { (service: String) in
            ["credentials", "ca"].map { ("\(service).\($0)File", "\(service).\($0)SecretRef") }
        }

    private static let phrases: [(Phrase, String)] = [
        (.backupJob, "backup"),
        (.fileOfField, "the Secret named by"),
        (.awsVariables, "spec.backup.serviceAccountName"),
        (.ownClock, "the clock of the work Pod's node"),
        (.fromElsewhere, "by another installation"),
        (.freeUpSpace, "expand the PVC that holds it"),
    ]

    func restate(_ report: inout WorkReport) {
        report.problem = restated(report.problem)
        report.pruneWarning = restated(report.pruneWarning)
        if let failure = report.prepared?.failure { report.prepared?.failure = text(failure) }
        if let failure = report.lastDrill?.failure { report.lastDrill?.failure = text(failure) }
        if var backups = report.backups {
            backups.failure = restated(backups.failure)
            backups.unusable = restated(backups.unusable)
            backups.unreadable = restated(backups.unreadable)
            backups.stores = backups.stores?.map { store in
                var restatedStore = store
                restatedStore.failure = restated(store.failure)
                return restatedStore
            }
            backups.logLoss = restated(backups.logLoss)
            backups.problems = backups.problems.map { text($0) }
            backups.warnings = backups.warnings.map { text($0) }
            backups.roomWarning = backups.roomWarning.map { text($0) }
            if let failure = backups.log?.failure { backups.log?.failure = text(failure) }
            if let failure = backups.drill?.failure { backups.drill?.failure = text(failure) }
            report.backups = backups
        }
        for index in report.results.indices {
            guard let error = report.results[index].failure else { continue }
            // Omit a log's path: the image has no tool to read it, and `what` has its last line.
            let place = error.place.hasSuffix(".log") ? "" : text(error.place)
            report.results[index].failure = OperatorError(
                error.code,
                text(error.what),
                at: place,
                remedy: text(error.remedy)
            )
        }
    }

    private func restated(_ message: String?) -> String? { message.map { text($0) } }

    private func text(_ message: String) -> String {
        var result = message
        for (old, new) in replacements { result = result.replacing(old, with: new) }
        return podAdvice(result)
    }
}
