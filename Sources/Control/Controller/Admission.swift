package import ClusterAPI
package import ClusterModel

/// Validates a changed spec against the running cluster. If it is rejected, the last accepted spec
/// stays in force.
package struct Admission: Sendable {
    private let programs: any BinaryStore

    package init(programs: any BinaryStore) {
        self.programs = programs
    }

    /// Why the cluster cannot take this spec; empty if it can.
    ///
    /// - Parameter status: The last status; nil if there is none.
    package func problems(
        of wanted: ClusterSpec,
        in record: ClusterRecord,
        _ status: ClusterStatus?
    ) async -> [SpecProblem] {
        let old = record.accepted.spec
        var transition = Transition(from: old, to: wanted)
        let reported = status?.members ?? []
        transition.running = status?.memberVersions ?? []
        if record.activity.hasBootstrapped, !record.activity.isAdopting {
            // The status lags, and until a rollout ends, members may return to their last version.
            let launches = record.members.flatMap { [$0.launch, $0.next] }
            transition.running += launches.compactMap { $0?.embeddedVersion }
            if let applied = record.applied.spec.embeddedVersion {
                transition.running.append(applied)
            }
            // Only an edit downgrades, and not a restart that finds an older binary installed.
            transition.allowsDowngrade =
                wanted.engine != old.engine || wanted.engine != record.applied.spec.engine
        }
        transition.dbSize = reported.compactMap(\.dbSize).max()
        if wanted.renewsProgram(of: old) {
            do throws(OperatorError) {
                transition.program = .version(try await programs.version(for: wanted))
            } catch {
                transition.program = .unusable(error.description)
            }
        }
        return EtcdCluster.schema.problems(of: transition)
    }
}
