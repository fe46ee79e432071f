package import ClusterAPI
import NIOPosix
package import Planning

/// Judges a changed spec before it is accepted: one that asks a running cluster for what it cannot
/// do changes nothing, and the spec accepted last stays in force.
package struct Admission: Sendable {
    private let programs: any ProgramStore
    private let cluster: any Members

    /// - Parameter members: Nil: reach them over the network.
    package init(programs: any ProgramStore, members: (any Members)? = nil) {
        self.programs = programs
        cluster = members ?? EtcdMembers(group: MultiThreadedEventLoopGroup.singleton)
    }

    /// Why a cluster does not get a spec; empty when it may.
    ///
    /// - Parameter status: What was seen of the members last; nil when nobody knows.
    package func problems(
        of wanted: ClusterSpec,
        in record: ClusterRecord,
        _ status: ClusterStatus?
    ) async -> [SpecProblem] {
        let old = record.accepted.spec
        var transition = Transition(from: old, to: wanted)
        let members = status?.members ?? []
        transition.running = members.compactMap { $0.version.flatMap { EtcdVersion($0) } }
        transition.dbSize = members.compactMap(\.dbSize).max()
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
            await cluster.requiresAuthentication(at: record.voters.map(\.clientURL))
        {
            let path = "spec.engine.type"
            problems.append(
                SpecProblem(severity: .error, path: path, message: embeddedCannotJoin, mark: nil)
            )
        }
        return problems
    }
}
