import ClusterAPI
import Planning

/// Whether embedded members serve data that has authentication enabled.
///
/// Their API does not report it, so the operator reads a member's database. Embedded members cannot
/// change the setting, so one read is enough for each cluster ID.
struct AuthenticationCheck {
    var result: (clusterID: String, isEnabled: Bool)?
    /// On the monotonic clock.
    var retryAt: Duration?
}

extension ClusterWorker {
    /// Nil while it is unknown.
    func isAuthenticationIgnored(_ seen: Observation) async -> Bool? {
        guard case .read(let record) = seen.record else { return nil }
        // A cluster that still has its first members has only data that they wrote.
        guard record.hasEmbeddedMembers, record.nextOrdinal > record.members.count else {
            authenticationCheck = AuthenticationCheck()
            return false
        }
        if let result = authenticationCheck.result, result.clusterID == record.clusterID {
            return result.isEnabled
        }
        if let retryAt = authenticationCheck.retryAt, seen.now.monotonic < retryAt { return nil }
        let source = seen.serving.first { member in
            let isEmbedded = record.member(member.name)?.launch?.isEmbedded == true
            return isEmbedded && !member.probe.isLearner && member.directory == .intact
        }
        guard let source else { return nil }
        do throws(OperatorError) {
            let isEnabled = try await executor.volumes.isAuthenticationEnabled(in: source.name)
            authenticationCheck.result = (record.clusterID, isEnabled)
            if isEnabled, seen.spec.auth.allowsUnauthenticated != true {
                await reporter.emit(.warning, .authenticationIgnored, unenforcedAuthentication)
            }
            return isEnabled
        } catch {
            authenticationCheck.retryAt = seen.now.monotonic + .seconds(600)
            let message = "cannot read the authentication state of \(source.name): \(error)"
            await reporter.emit(.warning, .authenticationUnchecked, message)
            return nil
        }
    }
}
