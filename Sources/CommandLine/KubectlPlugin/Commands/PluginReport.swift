import Adapters
import ArgumentParser
import ClusterAPI
import DiskIO
import Essentials
import KubernetesAPI
import Libc
import Verbs

struct PluginReport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report",
        abstract: "Write an archive about a cluster for a bug report.",
        discussion: """
            Collects the EtcdCluster, its record, journal, events, Pods, PVCs and Services, and \
            the logs of its Pods and of the operator. It reads no Secret and no etcd key. \
            Environment variables, arguments, annotations, queries of URLs, and log fields that \
            could hold a key are replaced by [withheld]. Names and addresses remain, so read it \
            before you share it. What you may not read is listed in missing.txt. Requires tar.

            EXAMPLES
              kubectl etcd-operator report quickstart
            """
    )

    @Argument(help: clusterHelp)
    var words: [String]

    @Option(
        help: "The file to write, which must not exist. Default: NAME-report-TIME.tar.gz.",
        completion: .file()
    )
    var file: String?

    @OptionGroup var kubectl: Kubectl

    func run() async throws {
        let served = try KubernetesCluster(words, kubectl)
        let digits = Timestamp(seconds: wallNow().seconds).description.filter(\.isNumber)
        let name = "\(served.name.name)-report-\(digits)"
        let target = file ?? "\(name).tar.gz"
        let path = absolutePath(target)
        guard try FileDisk().status(path) == nil else {
            throw CommandFailure(.failed, "\(path) already exists", remedy: "choose another --file")
        }
        var report = ReportFiles(cluster: served)
        try report.collect()
        try await withTemporaryDirectory { folder in
            try FileDisk().createDirectory("\(folder)/\(name)")
            for (entry, text) in report.files {
                try FileDisk().replace("\(folder)/\(name)/\(entry)", with: Array(text.utf8))
            }
            guard try ChildProcess("tar", ["-czf", path, "-C", folder, name]).finish().code == 0
            else {
                throw CommandFailure(.failed, "tar could not write \(target)")
            }
        }
        let gaps =
            report.files["missing.txt"] == nil
            ? "" : "; its missing.txt lists what could not be read"
        Terminal.standardOutput.write("wrote \(target)\(gaps)\n")
    }
}

/// The files of a report. One that cannot be read does not stop the others.
private struct ReportFiles {
    private(set) var files: [String: String] = [:]
    let cluster: KubernetesCluster
    private let line = StatusLine()

    mutating func collect() throws {
        defer { line.end() }
        let name = cluster.name.name
        files["cluster.yaml"] = ReportFilter.filter(cluster.object).tree.yaml
        let versions = try output(of: ["version"], for: "version.txt") ?? ""
        files["version.txt"] = "Plugin Version: \(Release.current)\n\(versions)"
        let selector = "--selector=\(cluster.selector)"
        let pods = try add("pods", ["pods", selector])
        for kind in [
            "persistentvolumeclaims", "services", "poddisruptionbudgets", "networkpolicies",
        ] {
            try add(kind, [kind, selector])
        }
        try add("events", ["events"]) { event in
            let subject = event["involvedObject", "name"].stringValue ?? ""
            return subject == name || subject.hasPrefix(name + "-")
        }
        try addState("record", key: "cluster.json") { [$0] }
        try addState("journal", key: "journal.jsonl") { $0.split(separator: "\n").map(String.init) }
        for pod in pods { try addLogs(of: pod, container: "member") { _ in true } }

        let tag = " cluster=\(cluster.name) "
        for pod in try add("operator-pods", Kubectl.operatorPods) {
            // The operator's log is about other teams' clusters too.
            try addLogs(of: pod, container: "operator") { line in
                !line.contains(" cluster=") || line.contains(tag)
            }
        }
    }

    /// Returns the objects that it has added.
    @discardableResult
    private mutating func add(
        _ file: String,
        _ query: [String],
        where isWanted: (Object) -> Bool = { _ in true }
    ) throws -> [Object] {
        guard let list = try object(of: query, for: file) else { return [] }
        let items = list["items"].items.filter(isWanted)
        files["\(file).yaml"] = ReportFilter.filter(.list(items)).tree.yaml
        return items
    }

    private mutating func addState(_ suffix: String, key: String, documents: (String) -> [String])
        throws
    {
        let query = ["configmap/\(cluster.name.name)-\(suffix)"]
        guard let text = try object(of: query, for: suffix)?["data", key].stringValue else {
            return
        }
        let parsed = documents(text).map { (try? Object(json: Array($0.utf8))) ?? "not valid JSON" }
        files["\(suffix).yaml"] = ReportFilter.filter(.list(parsed)).tree.yaml
    }

    private mutating func addLogs(
        of pod: Object,
        container: String,
        where isWanted: (Substring) -> Bool
    ) throws {
        var command = ["logs", pod.name, "--namespace=\(pod.namespace)", "--tail=5000"]
        command.append("--container=\(container)")
        var runs = ["\(pod.name).log": command]
        if pod["status", "containerStatuses"].items.contains(where: { $0["restartCount"] != 0 }) {
            runs["\(pod.name).previous.log"] = command + ["--previous"]
        }
        for (file, command) in runs {
            guard let text = try output(of: command, for: file) else { continue }
            let wanted = text.split(separator: "\n").filter(isWanted).joined(separator: "\n")
            files[file] = ReportFilter.filter(log: wanted)
        }
    }

    private mutating func object(of query: [String], for file: String) throws -> Object? {
        guard let text = try output(of: ["get"] + query + ["--output=json"], for: file) else {
            return nil
        }
        return try Object(json: Array(text.utf8))
    }

    /// Nil if kubectl fails, in which case it has printed the error.
    private mutating func output(of command: [String], for file: String) throws -> String? {
        line.show("reading \(file)")
        let (code, bytes) = try cluster.kubectl.start(command, pipes: .output).finish()
        if code == 0 { return String(decoding: bytes, as: UTF8.self) }
        files["missing.txt", default: ""] +=
            "\(file): `kubectl \(command.joined(separator: " "))` failed\n"
        return nil
    }
}
