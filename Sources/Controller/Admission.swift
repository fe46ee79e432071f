package import ClusterAPI
package import Planning

/// Validates a changed spec against the running cluster. If it is rejected, the last accepted spec
/// stays in force.
package struct Admission: Sendable {
    private let programs: any ProgramStore
    private let members: any Members

    package init(programs: any ProgramStore, members: any Members) {
        self.programs = programs
        self.members = members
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
        transition.running = reported.compactMap { $0.version.flatMap { EtcdVersion($0) } }
        transition.dbSize = reported.compactMap(\.dbSize).max()
        if wanted.renewsProgram(of: old) {
            do throws(OperatorError) {
                let path = programs.path(of: wanted.engine)
                transition.program = .version(try await programs.version(of: path))
            } catch {
                transition.program = .unusable(error.description)
            }
        }
        var problems = EtcdCluster.schema.problems(of: transition)
        if wanted.isEmbedded, !old.isEmbedded,
            await members.requiresAuthentication(at: record.voters.map(\.clientURL))
        {
            let path = "spec.engine.type"
            problems.append(
                SpecProblem(severity: .error, path: path, message: embeddedCannotJoin, mark: nil)
            )
        }
        return problems
    }
}

/// Why embedded members cannot join a cluster that has authentication enabled. Consent would not
/// help: they can apply neither its auth log entries nor the operator's logins.
let embeddedCannotJoin =
    "authentication is enabled, which embedded members do not support; use spec.engine.type etcd "
    + "with spec.auth.credentialsFile, or run `etcdctl auth disable` first"
