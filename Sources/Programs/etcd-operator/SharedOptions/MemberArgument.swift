import ArgumentParser
import ClusterAPI
import Planning

/// The member that `replace` and `move-leader` are about, and their help.
struct MemberArgument: ParsableArguments {
    @Argument(help: "MEMBER or CLUSTER/MEMBER.", completion: .memberNames)
    var member: String

    func validate() throws {
        guard Self.split(member) == nil else { return }
        throw ValidationError("expected a member, such as quickstart-1, found \"\(member)\"")
    }

    var names: (cluster: String, member: String) { Self.split(member) ?? (member, member) }

    /// Nil unless the word has the form of a member's name, `CLUSTER-N`.
    static func split(_ word: String) -> (cluster: String, member: String)? {
        let parts = word.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count <= 2, let name = parts.last, let dash = name.lastIndex(of: "-"),
            dash != name.startIndex, UInt(name[dash...].dropFirst()) != nil
        else { return nil }
        let isQualified = parts.count == 2 && ListedKind(parts[0]) != .members
        return (isQualified ? parts[0] : String(name[..<dash]), name)
    }

    /// The member's ID, which no later member has.
    func id(in cluster: EtcdCluster) throws -> EtcdMemberID {
        guard let id = try cluster.member(named: names.member).id else {
            throw CommandFailure(.unsafe, "\(names.member) has not joined the cluster yet")
        }
        return EtcdMemberID(stringLiteral: id)
    }

    func reportRemoval() {
        let outcome = "removed; the operator keeps its data and adds a new member"
        Terminal.standardOutput.write("\(names.member) \(outcome)\n")
    }

    static func replaceHelp(program: String) -> CommandConfiguration {
        CommandConfiguration(
            commandName: "replace",
            abstract: "Replace one member with a new one.",
            discussion: """
                Asks the operator to remove the member, and returns when it has. A leader hands \
                over its leadership first. The operator then moves the data to the trash and adds \
                a member with a new name and volume; wait for that with `rollout status`.

                A healthy member is replaced only while the cluster is Ready. The only voter is \
                never replaced.

                EXAMPLES
                  # Replace a member that has a slow disk
                  \(program) replace quickstart-1
                """
        )
    }

    static func moveLeaderHelp(program: String) -> CommandConfiguration {
        CommandConfiguration(
            commandName: "move-leader",
            abstract: "Make a member the leader.",
            discussion: """
                The member must be a healthy voter. It leads until the next election.

                EXAMPLES
                  # Move the leadership away from a machine that is about to restart
                  \(program) move-leader quickstart-2
                """
        )
    }
}
