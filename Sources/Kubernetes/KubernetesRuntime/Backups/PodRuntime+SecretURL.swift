import ClusterAPI
package import ClusterModel
import Controller
import Synchronization

extension PodRuntime {
    /// Gives a fetch the URL in `spec.restore.from.urlSecretRef`. The work Pod does not mount that
    /// Secret, so backups never depend on it.
    ///
    /// An automatic restore gets the URL too, because it may repeat the spec's restore. A problem
    /// with the Secret fails only a fetch that needs the URL.
    package func addingSecretURL(to job: BackgroundJob) async -> BackgroundJob {
        guard case .fetch(var wanted) = job else { return job }
        let declared: ClusterSpec.Restore? = record.withLock { $0?.accepted.spec.restore }
        guard let reference = wanted.urlSecretRef ?? declared?.urlSecretRef else { return job }
        do throws(OperatorError) {
            wanted.secretURL = try await readURL(in: reference)
        } catch {
            wanted.secretURLProblem = error.description
        }
        return .fetch(wanted)
    }

    private func readURL(
        in reference: ClusterSpec.Backup.SecretRef
    ) async throws(OperatorError) -> String {
        // A cached URL could be that of the previous restore's snapshot.
        secrets.expire(reference.name)
        let text = try await secrets.text(of: reference, field: EtcdCluster.restoreSecretPath)
        if let url = ClusterSpec.Restore.parseURL(text) { return url }
        throw OperatorError(
            .usage,
            "key \(reference.key ?? "") of Secret \(reference.name) does not hold a URL",
            remedy: "set it to one http:// or https:// URL of at most 2000 characters"
        )
    }
}
