import ArgumentParser
import ClusterAPI
import Machine
import MachineOperator

struct Replace: AsyncParsableCommand {
    static let configuration = MemberArgument.replaceHelp(program: "etcd-operator")

    @OptionGroup var member: LocalMember

    func run() async throws {
        let directory = try member.state.open()
        let cluster = try directory.resource(member.namespace.name(member.target.names.cluster))
        let client = ControlClient(directory, waiting: Terminal.tellWaiting)
        try await client.replace(try member.target.id(in: cluster), in: cluster.name)
        member.target.reportRemoval()
    }
}

struct MoveLeader: AsyncParsableCommand {
    static let configuration = MemberArgument.moveLeaderHelp(program: "etcd-operator")

    @OptionGroup var member: LocalMember

    func run() async throws { try await member.control { try await $0.moveLeader() } }
}

struct LocalMember: ParsableArguments {
    @OptionGroup var target: MemberArgument
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func control(_ body: (MemberControl) async throws -> String) async throws {
        let directory = try state.open()
        let cluster = try directory.resource(namespace.name(target.names.cluster))
        let urls = try cluster.publishedEndpoints()
        let access = directory.cluster(cluster.name).access
        try await MemberControl.with(target.names.member, of: cluster, at: urls, access, body)
    }
}
