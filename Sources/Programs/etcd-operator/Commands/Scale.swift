import ArgumentParser
import ClusterAPI
import MachineOperator
import Verbs

struct Scale: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Set the number of members in a cluster.",
        discussion: """
            Sets spec.replicas in the cluster's spec file; the operator applies it like any other \
            edit. If no operator is running, the edit applies when one starts.

            The rest of the file, its mode and its owner are preserved, and symbolic links are \
            followed. Nothing is written if the result would be invalid, if the file changes \
            during the edit or has hard links, or if the path to the value has a YAML anchor, \
            alias or tag.

            EXAMPLES
              # Scale to five members
              etcd-operator scale quickstart --replicas 5

              # Scale only if the spec currently says three
              etcd-operator scale quickstart --replicas 5 --current-replicas 3

              # Show the edit without making it
              etcd-operator scale quickstart --replicas 5 --dry-run
            """
    )

    @Option(help: "The desired number of members.")
    var replicas: Int

    @Option(help: "Scale only if spec.replicas currently has this value; otherwise exit with 4.")
    var currentReplicas: Int?

    @OptionGroup var file: SpecFileEdit

    func run() throws {
        var losesMembers = false
        try file.set(.replicas(replicas)) { edit, path in
            losesMembers = replicas > 0 && replicas < edit.before.replicas
            guard let currentReplicas, currentReplicas != edit.before.replicas else { return }
            throw CommandFailure(
                .unsafe,
                "\(path): spec.replicas is \(edit.before.replicas), not \(currentReplicas)",
                remedy: "the file was not changed"
            )
        } story: { edit in
            "scaled from \(edit.before.replicas) to \(replicas)"
        }
        guard losesMembers else { return }
        Terminal.standardError.write(
            "note: any member may leave, and its port closes; `etcd-operator endpoints` then has "
                + "the URLs for clients\n"
        )
    }
}
