import ClusterAPI
import ClusterModel
import Controller
import Libc
import MachineOperator
import ProcessesAndFiles
import Verbs

extension Manifest {
    /// The objects of all files. Reports every error, and throws if there is any.
    static func read(_ paths: [String], namespace: String?) throws -> [Manifest] {
        var objects: [Manifest] = []
        var visited: Set<String> = []
        var errors: [String] = []
        let sources = try paths.flatMap { try SpecSource.files(at: $0) }
        for source in sources where visited.insert(absolutePath(source.path)).inserted {
            let bytes = try source.read()
            let file = SpecFile(path: source.path, bytes: bytes)
            Terminal.standardError.write(lines: file.warnings)
            errors += file.errors
            guard file.errors.isEmpty else { continue }
            for new in try Manifest.objects(in: source.path, bytes: bytes, namespace: namespace) {
                if let other = objects.first(where: { $0.reference == new.reference }) {
                    errors.append(
                        "\(new.source): error: \(new.reference) is also declared in \(other.source)"
                    )
                }
                objects.append(new)
            }
        }
        try requireNoErrors(errors)
        guard !objects.isEmpty else {
            let names = paths.joined(separator: ", ")
            throw CommandFailure(
                .failed,
                "no EtcdCluster, EtcdBackup or EtcdUser found in \(names)"
            )
        }
        return objects
    }

    static func requireNoErrors(_ errors: [String]) throws {
        guard !errors.isEmpty else { return }
        Terminal.standardError.write(lines: errors)
        throw CommandFailure(.failed, "nothing was changed; fix the errors above")
    }
}

extension Terminal {
    func write(lines: [String]) {
        for line in lines { write(line.hasSuffix("\n") ? line : line + "\n") }
    }
}

extension SpecChanges {
    func commitAndReport() throws {
        try commit { file, copy in
            Terminal.standardError.write("note: the previous \(file) is saved as \(copy)\n")
        }
    }
}

extension StateDirectory {
    /// The running operator's report. Throws if there is none.
    func requireReport() throws -> OperatorReport {
        switch requestReport() {
        case .report(let report): return report
        case .timedOut:
            let remedy = "check whether it is suspended or a disk is hung"
            throw CommandFailure(.failed, "the operator does not respond", remedy: remedy)
        case .unavailable: break
        }
        guard let process = manager else {
            let remedy = "start one with `etcd-operator run DIRECTORY`"
            throw CommandFailure(.failed, "no operator is running on \(root)", remedy: remedy)
        }
        throw CommandFailure(
            .failed,
            "cannot ask operator process \(process) which spec files it watches",
            remedy: "run this command as the operator's user; after an upgrade, restart it"
        )
    }

    /// Warns of clusters whose last spec file `apply` leaves alone, because it is not watched.
    func warnOfUnwatchedFiles(of manifests: [Manifest]) throws {
        let specs = try requireReport().specs
        for reference in manifests.map({ $0.reference }) where reference.isCluster {
            guard !specs.declares(reference.name),
                let record = try cluster(reference.name).record(),
                let warning = specs.warning(ifUnwatched: record.source)
            else { continue }
            Terminal.standardError.write("warning: \(reference): \(warning.escapingControls())\n")
        }
    }

    /// Polls the operator until it has picked up an edit of its spec files.
    func waitForOperator(
        to action: String,
        until isDone: (OperatorReport) throws -> Bool
    ) async throws {
        let deadline = ContinuousClock.now + .seconds(60)
        while true {
            if try isDone(requireReport()) { return }
            guard ContinuousClock.now < deadline else {
                throw CommandFailure(
                    .failed,
                    "timed out waiting for the operator to \(action)",
                    remedy: "the spec file is already edited; see `etcd-operator events`"
                )
            }
            try await Task.sleep(for: .milliseconds(100))
        }
    }
}

/// Failures of single objects, in a command that continues with the other objects.
struct ObjectFailures {
    private var codes: [CommandFailure.Code] = []

    mutating func add(_ error: any Error, about name: ClusterName) {
        var failure = error as? CommandFailure ?? CommandFailure(.failed, "\(error)")
        if let known = error as? OperatorError { failure = CommandFailure(known) }
        failure.tell(about: name)
        codes.append(failure.code)
    }

    func check(_ noun: String) throws {
        guard let code = codes.max(by: { $0.rawValue < $1.rawValue }) else { return }
        throw CommandFailure(code, "failed for \(codes.count) of the \(noun); see the errors above")
    }
}
