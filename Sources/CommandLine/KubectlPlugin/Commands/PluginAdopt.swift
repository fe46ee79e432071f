import Adapters
import AdoptionPlan
import ArgumentParser
import ClusterAPI
import KubernetesAPI
import Verbs

struct PluginAdopt: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "adopt",
        abstract: "Take over an etcd cluster that a StatefulSet runs, without downtime.",
        discussion: """
            Writes an EtcdCluster with the StatefulSet's settings, and follows the adoption. New \
            members join, the Services move to them, and the StatefulSet is scaled to 0. Nothing \
            is deleted. Interrupting this command does not stop the operator; run it again to \
            follow, hold, continue or cancel the adoption.

            EXAMPLES
              # See what would happen
              kubectl etcd-operator adopt statefulset/etcd --plan
              # Print the manifests, for Git
              kubectl etcd-operator adopt statefulset/etcd --dry-run
              # Afterwards, retire the old release
              kubectl etcd-operator adopt statefulset/etcd --clean-up
            """
    )

    @Argument(help: "statefulset/NAME")
    var target: String

    @Flag(help: "Print what was found and what would happen, and change nothing.")
    var plan = false

    @Flag(help: "Print the manifests, or the steps of --clean-up, and change nothing.")
    var dryRun = false

    @Flag(help: "Stop once the new members have joined, before any Service changes.")
    var hold = false

    @Flag(help: "Undo an adoption, unless an original member has left.")
    var cancel = false

    @Flag(help: "After the adoption, remove what can harm the cluster. No PVC is deleted.")
    var cleanUp = false

    @Option(help: "The name of the EtcdCluster. Default: the StatefulSet's.")
    var name: String?

    @Option(help: "The number of members. Default: the StatefulSet's.")
    var replicas: Int?

    @Option(help: "Run upstream etcd from this image. Default: the embedded engine.")
    var etcdImage: String?

    @Option(help: "The version of etcd in that image. Default: the cluster's minor version.")
    var etcdVersion: String?

    @Option(help: "A Secret with the CA and its key, to issue certificates for the new members.")
    var caSecret: String?

    @Option(help: "A Secret with tls.crt and tls.key that the operator connects with.")
    var clientSecret: String?

    @Option(help: ArgumentHelp("Where root's password is.", valueName: "secret/key"))
    var rootPasswordSecret: String?

    @Option(
        help: ArgumentHelp(
            "The operator's service account. Default: that of the running operator.",
            valueName: "namespace/name"
        )
    )
    var operatorServiceAccount: String?

    @Option(help: "How long to wait, such as 10m; 0s does not wait. Default: no limit.")
    var timeout: String?

    @OptionGroup var kubectl: Kubectl

    func validate() throws {
        _ = try statefulSetName()
        _ = try Self.pair(rootPasswordSecret, option: "--root-password-secret")
        _ = try Self.pair(operatorServiceAccount, option: "--operator-service-account")
        if plan && dryRun || cancel && (plan || dryRun || hold) {
            throw ValidationError(
                "--plan, --dry-run and --cancel exclude each other, and --cancel excludes --hold"
            )
        }
        let settings: [Any?] = [
            replicas, etcdImage, caSecret, clientSecret, rootPasswordSecret, operatorServiceAccount,
            timeout,
        ]
        if cleanUp, plan || hold || cancel || settings.contains(where: { $0 != nil }) {
            throw ValidationError("--clean-up goes only with --dry-run and --name")
        }
        try Plugin.reject(
            "--etcd-version",
            if: etcdVersion != nil && etcdImage == nil,
            onlyFor: "--etcd-image"
        )
    }

    func run() async throws {
        let limit = try timeout.map { try duration($0, option: "--timeout") }
        let source = try statefulSetName()
        let clusters = try kubectl.object(["get", KubernetesCluster.kind])["items"].items
        if cleanUp {
            let named = clusters.filter { name ?? $0.name == $0.name }
            return try await PluginCleanUp(of: source, among: named, kubectl).run(dryRun: dryRun)
        }
        let begun = clusters.first { $0["spec", "adopt", "statefulSet"].stringValue == source }
        let cluster = begun?.name ?? name ?? source
        if let begun {
            try updateAdoptionAction(begun)
        } else if cancel {
            throw CommandFailure(.notFound, "no cluster is adopting StatefulSet \(source)")
        } else if clusters.contains(where: { $0.name == cluster }) {
            throw CommandFailure(
                .unsafe,
                "cluster \(cluster) exists",
                remedy: "pass another --name"
            )
        } else {
            let made = try await makePlan(for: source)
            if !dryRun { Terminal.standardOutput.write(Self.text(of: made) + (plan ? "" : "\n")) }
            let account = try operatorAccount(for: made.cluster.name.namespace)
            let manifests = made.manifests(for: account)
            if dryRun { return show(manifests, of: made) }
            try checkAdmission(of: manifests)
            if plan { return }
            try apply(manifests)
        }
        if limit == .zero { return }
        let goal = "the adoption of StatefulSet \(source)"
        try await Kubectl.wait(for: goal, atMost: limit, reportingTo: .standardOutput) {
            try progress(of: cluster)
        }
    }

    // MARK: - Arguments

    private var action: ClusterSpec.Adoption.Action { cancel ? .cancel : hold ? .hold : .proceed }

    private func statefulSetName() throws -> String {
        let parts = target.split(separator: "/", omittingEmptySubsequences: false)
        let kinds = ["statefulset", "statefulsets", "sts", "statefulset.apps", "statefulsets.apps"]
        guard parts.count == 2, kinds.contains(parts[0].lowercased()), !parts[1].isEmpty else {
            throw ValidationError("expected statefulset/NAME, found \"\(target)\"")
        }
        return String(parts[1])
    }

    private static func pair(_ text: String?, option: String) throws -> (String, String)? {
        guard let parts = text?.split(separator: "/") else { return nil }
        guard parts.count == 2 else {
            throw ValidationError("\(option): expected two names with a slash between them")
        }
        return (String(parts[0]), String(parts[1]))
    }

    // MARK: - Starting an adoption

    private func makePlan(for source: String) async throws -> AdoptionPlan {
        let statefulSet = try kubectl.get("statefulsets.apps", source)
        if statefulSet.isNull { throw CommandFailure(.notFound, "StatefulSet \(source) not found") }
        var options = AdoptionOptions()
        options.name = name
        options.replicas = replicas
        options.etcdImage = etcdImage
        options.etcdVersion = etcdVersion
        options.caSecret = caSecret
        options.clientSecret = clientSecret
        options.rootPassword = try Self.pair(rootPasswordSecret, option: "--root-password-secret")
        options.action = action
        let now = wallNow()
        let found = try await SourceCluster.read(statefulSet, options, api: KubectlReader(kubectl))
        return try await .make(
            for: found,
            try await found.report(through: kubectl, at: now),
            at: now
        )
    }

    private func operatorAccount(for namespace: String) throws -> (namespace: String, name: String)
    {
        let option = "--operator-service-account"
        if let given = try Self.pair(operatorServiceAccount, option: option) { return given }
        let pods = try kubectl.object(["get"] + Kubectl.operatorPods)["items"].items
        return try OperatorAccount.find(among: pods, watching: namespace)
    }

    /// Nothing is created unless the API server accepts everything in a dry run.
    private func checkAdmission(of manifests: [FieldTree]) throws {
        do {
            try apply(manifests, options: ["--dry-run=server"])
        } catch {
            throw CommandFailure(
                .failed,
                "cannot adopt the cluster: a dry run of its manifests failed",
                remedy: "correct what kubectl reports above; --dry-run prints the manifests"
            )
        }
    }

    private func apply(_ manifests: [FieldTree], options: [String] = []) throws {
        let list: Object = [
            "apiVersion": "v1", "kind": "List", "items": .list(manifests.map { Object($0) }),
        ]
        _ = try kubectl.object(["apply", "--server-side", "-f", "-"] + options, input: list.json)
    }

    private func show(_ manifests: [FieldTree], of plan: AdoptionPlan) {
        Terminal.standardOutput.write(manifests.map(\.yaml).joined(separator: "---\n"))
        let notes =
            plan.omitted.map { "not carried over: \($0)" } + plan.neighbors + plan.warnings
            + plan.secrets.map { "Secret \($0.name) holds a private key; keep it out of Git" }
        for note in notes { Terminal.standardError.write("warning: \(note.escapingControls())\n") }
    }

    private static func text(of plan: AdoptionPlan) -> String {
        let steps = plan.steps.enumerated().map { "\($0.offset + 1). \($0.element)" }
        let sections: KeyValuePairs = [
            "Found": plan.found, "Not carried over": plan.omitted, "Steps": steps,
            "What clients will notice": plan.effects, "Beside the StatefulSet": plan.neighbors,
            "Warnings": plan.warnings,
        ]
        let layout = Layout(width: nil)
        return sections.filter { !$0.value.isEmpty }.map { title, lines in
            layout.section(title, lines.map { "\($0.escapingControls())\n" }.joined())
        }.joined()
    }

    // MARK: - An adoption in progress

    private func updateAdoptionAction(_ cluster: Object) throws {
        let settings: [Any?] = [replicas, etcdImage, caSecret, clientSecret, rootPasswordSecret]
        guard !plan, !dryRun, name ?? cluster.name == cluster.name,
            settings.allSatisfy({ $0 == nil })
        else {
            throw CommandFailure(
                .unsafe,
                "cluster \(cluster.name) already has \(target) in spec.adopt",
                remedy: "edit that EtcdCluster, or pass no option but --hold or --cancel"
            )
        }
        let stage = cluster["status", "adoption", "stage"].stringValue.flatMap(
            AdoptionStatus.Stage.init
        )
        if cancel, stage == .retiring || stage == .complete {
            throw CommandFailure(.unsafe, "cannot cancel: original members have left")
        }
        let patch: Object = ["spec": ["adopt": ["action": .string(action.rawValue)]]]
        try kubectl.edit("\(KubernetesCluster.kind)/\(cluster.name)", patch)
    }

    /// Returns what to wait for; nil once the action has been carried out.
    private func progress(of cluster: String) throws -> String? {
        let served = try KubernetesCluster([cluster], kubectl)
        guard let status = try served.status(), status.observedGeneration >= served.generation,
            let ready = status.condition(.ready)
        else { return "waiting for the operator to read the spec" }
        if ready.reason == "SpecRejected" { throw CommandFailure(.failed, ready.message) }
        let stage = status.adoption?.stage
        if cancel, stage == .retiring || stage == .complete {
            throw CommandFailure(.unsafe, "cannot cancel: original members have left")
        }
        let outcome: String
        if stage == .complete, ready.status == .true {
            outcome = "\(cluster) has adopted \(target)"
        } else if cancel, ready.reason == "AdoptionCanceled" {
            outcome = "the adoption is canceled"
        } else if hold, status.adoption?.onHold == true {
            outcome = "the adoption is on hold; run this command without --hold, or with --cancel"
        } else {
            let waiting = status.plan?.waitingFor.map { "; waiting for \($0)" } ?? ""
            let detail = stage == .switching || stage == .retiring ? waiting : ""
            return "\(stage?.rawValue ?? "Checking"): \(ready.message)\(detail)".escapingControls()
        }
        let steps = (status.adoption?.nextSteps ?? []).map { "\($0)\n" }.joined()
        Terminal.standardOutput.write("\(outcome)\n")
        if !steps.isEmpty {
            Terminal.standardOutput.write(Layout(width: nil).section("Next", steps))
        }
        return nil
    }
}
