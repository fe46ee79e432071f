import Foundation
import TestKit

struct ScenarioFailure: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) {
        self.description = description
    }
}

/// A namespace of the Kubernetes cluster that `KUBECONFIG` names, driven through kubectl.
struct ScenarioNamespace: Sendable {
    /// Namespaces get the quota, the injected containers and the user IDs of .ci/kube-lab-services.
    static let isStrict = environment("E2E_STRICT") != nil

    let name: String

    /// Runs a program by path or from `PATH` and returns its output. Throws if it fails.
    @discardableResult
    static func run(_ program: String, _ arguments: [String]) async throws -> String {
        guard let path = program.contains("/") ? executable(program) : installed(program) else {
            throw ScenarioFailure("\(program) is not installed")
        }
        let outcome = try await Program.run(path, arguments, within: .seconds(300))
        guard outcome.status == 0 else {
            let command = arguments.joined(separator: " ")
            throw ScenarioFailure("\(program) \(command) failed: \(outcome.errors)")
        }
        return outcome.output
    }

    /// Creates the namespace, if necessary, with restricted Pod Security enforced.
    func create() async throws {
        try await apply(
            """
            apiVersion: v1
            kind: Namespace
            metadata:
              name: \(name)
              labels:
                pod-security.kubernetes.io/enforce: restricted
                \(Self.isStrict ? "kube-lab/strict: 'true'" : "")
            """
        )
    }

    @discardableResult
    func kubectl(_ arguments: String...) async throws -> String {
        try await Self.run("kubectl", ["--namespace=\(name)"] + arguments)
    }

    func apply(_ manifest: String) async throws {
        let directory = try TemporaryDirectory("etcd-operator-manifest")
        defer { directory.remove() }
        let path = "\(directory.path)/manifest.yaml"
        try Data(manifest.utf8).write(to: URL(fileURLWithPath: path))
        try await kubectl("apply", "-f", path)
    }

    /// Runs `change`, which edits the EtcdCluster `quickstart`, and waits until the operator has
    /// accepted or rejected the spec.
    func editCluster(_ change: () async throws -> Void) async throws {
        try await change()
        let template = "{.metadata.generation},{.status.observedGeneration}"
        try await pollKubernetes("the operator reads the edit in \(name)") {
            let found = try await get(ScenarioCluster.object, template).components(separatedBy: ",")
            return found.count == 2 && found[0] == found[1]
        }
    }

    /// Merges JSON into the spec, and waits until the operator has read it.
    func patchCluster(_ spec: String) async throws {
        try await editCluster {
            try await kubectl(
                "patch",
                ScenarioCluster.object,
                "--type=merge",
                "-p={\"spec\":\(spec)}"
            )
        }
    }

    func scaleCluster(to replicas: Int) async throws {
        try await editCluster {
            try await kubectl("scale", ScenarioCluster.object, "--replicas=\(replicas)")
        }
    }

    /// Evaluates a JSONPath template on an object. Missing fields yield nothing.
    func get(_ object: String, _ template: String) async throws -> String {
        try await kubectl("get", object, "-o", "jsonpath=\(template)")
    }

    func printDiagnostics(ofPods selector: String) async {
        let commands: [[String]] = [
            ["get", "etcdclusters", "-o", "jsonpath-as-json={.items[*].status}"],
            ["get", "pods,pvc,pdb", "-o", "wide"],
            ["get", "events", "--sort-by=.lastTimestamp"],
            ["logs", "-l", selector, "--prefix", "--tail=30", "--ignore-errors"],
        ]
        for command in commands {
            ScenarioCluster.log("== kubectl \(command.joined(separator: " "))")
            let arguments = ["--namespace=\(name)", "--request-timeout=10s"] + command
            do {
                ScenarioCluster.log(try await Self.run("kubectl", arguments))
            } catch {
                ScenarioCluster.log("\(error)")
            }
        }
    }

    /// The Pods that match a label selector, terminating ones included.
    func pods(_ selector: String) async throws -> [ScenarioPod] {
        let template = "jsonpath=\(ScenarioPod.template)"
        let output = try await kubectl("get", "pods", "-l", selector, "-o", template)
        return try output.split(separator: "\n").map { try ScenarioPod(line: $0) }
    }
}

/// The fields of a Pod that scenarios check.
struct ScenarioPod: Equatable, Sendable {
    let name: String
    let uid: String
    let node: String
    let containerID: String
    let isReady: Bool

    static let template = """
        {range .items[*]}{.metadata.name},{.metadata.uid},{.spec.nodeName},\
        {.status.containerStatuses[?(@.name!="injected-sidecar")].containerID},\
        {.status.conditions[?(@.type=="Ready")].status},{.metadata.deletionTimestamp}{"\\n"}{end}
        """

    init(line: Substring) throws {
        let fields = line.split(separator: ",", omittingEmptySubsequences: false)
        guard fields.count == 6 else { throw ScenarioFailure("cannot parse the Pod \(line)") }
        name = String(fields[0])
        uid = String(fields[1])
        node = String(fields[2])
        containerID = String(fields[3].split(separator: "/").last ?? "")
        isReady = fields[4] == "True" && fields[5].isEmpty
    }
}

/// Polls less often than `eventually`: each kubectl call takes CPU time from the cluster.
func pollKubernetes(
    _ what: String,
    within limit: Duration = .seconds(120),
    _ condition: () async throws -> Bool
) async throws {
    try await eventually(what, within: limit) {
        if try await condition() { return true }
        try await Task.sleep(for: .milliseconds(400))
        return false
    }
}
