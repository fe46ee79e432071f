package import ArgumentParser
import ClusterAPI
import ClusterModel

package struct RecoverCommand<Source: ClusterSource>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        Source.kind.command(
            "recover",
            "Let a cluster that has lost its quorum go on without the missing data.",
            """
            Approves the recovery that a cluster waits for, because its lost data may still \
            exist or its policy is Manual. The operator rebuilds it from the newest surviving \
            member or backup. Writes that only the missing members have are lost, and their \
            data cannot rejoin.

            Sets the annotation etcd-operator.dev/recover-cluster to the cluster ID, which the \
            recovery changes. Exits with 4 if the cluster has not lost its quorum.

            [local]
            The annotation is written to the cluster's spec file.

            EXAMPLES
              # Go on without volumes that will not return
              etcd-operator recover quickstart
            """
        )
    }

    @Argument(help: clusterHelp, completion: Source.clusterNames)
    var words: [String]

    @OptionGroup var source: Source

    package init() {}

    package func run() async throws {
        let found = try source.cluster(words)
        let cluster = try found.resource()
        try cluster.checkManaged(to: "recover")
        let name = found.name.argument
        func refusal(_ why: String, _ remedy: String) -> CommandFailure {
            CommandFailure(.unsafe, "cannot recover \(name): \(why)", remedy: remedy)
        }
        // An approval in advance would also cover a loss that nobody has looked at.
        let blocker = cluster.status?.plan?.blockedBy.flatMap { Reason(rawValue: $0) }
        guard let id = cluster.status?.clusterID,
            blocker == Reason.quorumLost || blocker == Reason.everythingLost
        else {
            let plan = "see `\(Source.kind.program) plan \(name)`"
            throw refusal("it is not waiting for an approval", plan)
        }
        let healing = cluster.spec.healing
        if blocker == Reason.quorumLost, healing.quorumLoss.policy == .never {
            throw refusal("spec.healing.quorumLoss.policy is Never", "set it to Manual")
        }
        let spec = cluster.spec
        let hasSource = spec.backup.store.isThere || spec.restore != nil || spec.standby != nil
        // The operator asks for the annotation if it can read damaged data.
        let isAsked =
            cluster.status?.plan?.reason.contains(ClusterRecord.approvalAnnotation) == true
        if blocker == Reason.everythingLost, !isAsked,
            !healing.dataLoss.policy.isAutomatic || !hasSource
        {
            let restore = "name a backup with `\(Source.kind.program) restore \(name)`"
            throw refusal("no member has data, and no backup is restored automatically", restore)
        }
        try found.approveRecovery(of: id)
        Terminal.standardOutput.write("\(name) may be recovered without the missing data\n")
    }
}
