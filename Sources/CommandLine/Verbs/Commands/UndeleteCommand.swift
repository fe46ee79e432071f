package import ArgumentParser
import Libc

package protocol UndeleteTarget: Backend {
    func undelete(_ options: UndeleteOptions) async throws
}

package struct UndeleteOptions: ParsableArguments {
    package enum Risk: String, CaseIterable, ExpressibleByArgument, Sendable {
        case volume, unreadable, terminating
    }

    package init() {}

    @Argument(
        help: """
            The object's resource, as kubectl takes it: namespace, crd, pvc, \
            ingress.networking.k8s.io or certificates.cert-manager.io, for example.
            """
    )
    package var kind: String

    @Argument(help: "The object: NAME, or NAMESPACE/NAME if it was in a namespace.")
    package var object: String

    @Option(
        help: ArgumentHelp(
            momentHelp.abstract + " Default: just before the last deletion began.",
            valueName: "point-in-time"
        ),
        transform: pointArgument
    )
    package var to: String?

    @Flag(help: "List the objects, without changing anything.")
    package var plan = false

    @Option(
        help: ArgumentHelp(
            """
            Write despite a refusal: a volume whose disk Kubernetes may erase, a value that \
            kube-apiserver may not read, or an object that was already being deleted. Can be \
            repeated.
            """,
            valueName: "risk"
        )
    )
    package var allow: [Risk] = []

    @Flag(help: "Confirm that kube-controller-manager is stopped, if it has no Lease to show that.")
    package var controllersStopped = false

    /// For the kubectl plugin, which holds standard input open and asks its user itself.
    @Flag(help: .private) package var attached = false

    package func validate() throws {
        if to == "now" { throw ValidationError("--to must name a point before the deletion") }
    }

    /// With --attached, a line of output that the plugin confirms with a line of input.
    package static let question = "Is every kube-controller-manager stopped?"

    package func confirmControllersStopped() throws {
        var answer = ""
        if attached {
            Terminal.standardOutput.write("\(Self.question)\n")
            answer = readLine() ?? ""
        } else if isatty(0) == 1, isatty(2) == 1 {
            Terminal.standardError.write("\(Self.question) [y/N] ")
            answer = (readLine() ?? "").lowercased().filter { !$0.isWhitespace }
        }
        if answer == "y" || answer == "yes" { return }
        throw CommandFailure(
            .unsafe,
            "kube-controller-manager has no Lease and may be running, so nothing changed",
            remedy: "stop it, and add --controllers-stopped"
        )
    }
}

package struct UndeleteCommand<Target: UndeleteTarget>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        Target.kind.command(
            "undelete",
            "Bring back a deleted Kubernetes namespace, CRD or object.",
            """
            For a cluster that holds the data of Kubernetes under /registry. Finds the deletion in \
            the delta log, and writes the keys back as they were, so UIDs stay. A namespace or CRD \
            returns with its objects, and every object with those that it owned. A deletion that \
            waits for a finalizer is canceled. Objects that were created since are kept. Other \
            deletions of that minute are listed.

            It writes nothing, and exits with 4, if an old object would harm today's cluster.

            Every kube-controller-manager must be stopped, or its garbage collector deletes \
            restored objects. The command says how, and waits until its Lease has expired.

            [local]
            It needs room in $TMPDIR for two copies of the database.

            [kubectl]
            It runs in the work Pod, whose volume needs room for two copies of the database.

            EXAMPLES
              # List the objects of a deleted namespace, then bring it back
              etcd-operator undelete kubeadm namespace shop --plan
              etcd-operator undelete kubeadm namespace shop

              # Bring back a CRD with its objects
              etcd-operator undelete kubeadm crd certificates.cert-manager.io

              # Bring back one object as it was two hours ago
              etcd-operator undelete kubeadm secret shop/password --to 2h
            """
        )
    }

    @OptionGroup var target: Target
    @OptionGroup var options: UndeleteOptions

    package init() {}

    package func run() async throws { try await target.undelete(options) }
}
