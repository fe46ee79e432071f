import ArgumentParser
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import Libc
import Verbs

struct KubernetesRestore: KubectlBackend, RestoreTarget {
    @Argument(help: clusterHelp)
    var words: [String]

    @Flag(help: "Print the patch instead of applying it.")
    var dryRun = false

    @OptionGroup var kubectl: Kubectl

    func validate(_ options: RestoreOptions) throws {
        guard TextRule.label(maxLength: 63).accepts(options.goal.wanted.backup ?? "") else {
            throw ValidationError(
                "--to: expected a backup name or latest, a timeline, a revision or a time, "
                    + "found \"\(options.to)\""
            )
        }
        if let revision = options.goal.wanted.revision, revision < 1 {
            throw ValidationError("--revision must be at least 1")
        }
        try options.checkEditsSpec(if: dryRun, "--dry-run")
        guard dryRun else { return }
        if options.plan { throw ValidationError("--plan and --dry-run cannot be used together") }
        if options.fromFile != nil {
            throw ValidationError(
                "--dry-run cannot be used with --from-file; use --plan to preview it"
            )
        }
    }

    func restore(_ options: RestoreOptions) async throws {
        try await RestoreRun(words: words, options: options, dryRun: dryRun, kubectl: kubectl).run()
    }
}

private struct RestoreRun {
    let words: [String]
    let options: RestoreOptions
    let dryRun: Bool
    let kubectl: Kubectl

    func run() async throws {
        let source = try options.fromFile.map(Self.open)
        let url = try options.readURL()
        let served = try KubernetesCluster(words, kubectl)
        if served.isExternal {
            if !options.restoresKeys {
                throw CommandFailure(
                    cannot: "restore all of",
                    external: served.name,
                    remedy: "use --only-prefix, or `backup export` and etcdutl"
                )
            }
        } else if let obstacle = try obstacleToRestore(served) {
            throw CommandFailure(.unsafe, "cannot restore: \(obstacle)")
        }
        let shell = WorkPodShell(cluster: served)
        if source == nil, options.fromUrl == nil, !options.undo { try served.checkHasStore() }
        if options.restoresKeys { return try await restoreKeys(shell, uploading: source) }
        if served.object["spec", "replicas"].intValue == 0 {
            Terminal.standardError.write("note: \(ClusterRecord.stoppedRestoreAdvice)\n")
        }
        // An unreadable status must not prevent a restore.
        if let caveat = (try? served.status())?.plan?.restoreCaveat {
            Terminal.standardError.write("warning: as the cluster is now, \(caveat)\n")
        }
        // For a plan, the work Pod warns.
        if !options.plan, served.mayHaveContinuousBackup {
            try options.confirmUnlessPointIsNamed(isPreview: dryRun)
        }
        if let url, !options.plan { return try schedule(fromURL: url, of: served) }
        if source == nil, !options.undo, !options.plan, options.goal.distance == nil {
            return try schedule(try checkedRequest(shell), of: served)
        }
        if options.undo { try await awaitSafetyBackup(of: served) }
        // Patch the spec before releasing the work Pod, so that the Pod keeps an uploaded file.
        try await shell.withPod {
            let output = try ask(shell, uploading: source, url: url)
            if options.plan {
                return print(String(decoding: output, as: UTF8.self), terminator: "")
            }
            try schedule(try Object(json: output), of: served)
        }
    }

    private func restoreKeys(_ shell: WorkPodShell, uploading source: Int32?) async throws {
        guard let source else {
            return try shell.run(["restore"], options.forwarded, showsProgress: true)
        }
        try await shell.withPod {
            let child = try shell.start(["restore"], options.forwarded, pipes: [.input, .output])
            try Self.upload(source, to: child)
            child.closeInput()
            try child.printOutput()
            try shell.check(try child.finish().code, of: ["restore"])
        }
    }

    private func obstacleToRestore(_ served: KubernetesCluster) throws -> String? {
        guard let record = try served.record() else { return nil }
        if let obstacle = record.obstacleToRestore { return obstacle }
        // Keys are restored as ordinary writes, which members of any release take.
        if options.restoresKeys { return nil }
        // An unreadable status must not prevent a restore; the operator repeats the check.
        let status: ClusterStatus? = try? served.status()
        return status?.floorRefusal
    }

    private func newRequest(for served: KubernetesCluster) throws -> ClusterSpec.Restore {
        var wanted = options.goal.wanted
        wanted.id = options.newID()
        guard try served.record()?.hasRestored(wanted.id) != true else {
            let what = "restore \(wanted.id) has already been performed"
            throw CommandFailure(.unsafe, what, remedy: "use a different --id")
        }
        return wanted
    }

    /// Keeps the URL in a Secret, because the role `view` can read the spec.
    private func schedule(fromURL url: String, of served: KubernetesCluster) throws {
        var wanted = try newRequest(for: served)
        let secrets = RestoreSecrets(cluster: served)
        var reference = ClusterSpec.Backup.SecretRef()
        reference.key = RestoreSecrets.key
        if dryRun {
            reference.name = secrets.baseName
            Terminal.standardError.write("note: \(secrets.manualCreation)\n")
        } else {
            reference.name = try secrets.create(holding: url)
        }
        wanted.backup = nil
        wanted.urlSecretRef = reference
        do {
            try schedule(Object(wanted.tree), of: served)
        } catch {
            if !dryRun { secrets.delete(reference.name) }
            throw error
        }
    }

    /// Builds the request for a source that can be resolved without the work Pod. A check that
    /// cannot run does not prevent the restore, because the operator repeats it before it stops a
    /// member.
    private func checkedRequest(_ shell: WorkPodShell) throws -> Object {
        let wanted = try newRequest(for: shell.cluster)
        let arguments = ["--print-request"] + options.forwarded
        let code = try shell.start(["restore"], arguments).finish().code
        if code == 0 { return Object(wanted.tree) }
        guard CommandFailure.Code(rawValue: code) ?? .failed == .failed else {
            throw refusal(code, shell)
        }
        let problem = "cannot check the backup in pod \(shell.cluster.workPod)"
        Terminal.standardError.write("warning: \(problem); the operator will check it\n")
        return Object(wanted.tree)
    }

    /// Runs the local `restore`, and returns its plan or its `spec.restore`.
    private func ask(_ shell: WorkPodShell, uploading source: Int32?, url: String?) throws
        -> [UInt8]
    {
        var arguments: [String] = options.forwarded + (options.plan ? [] : ["--print-request"])
        if let url { arguments.append(RestoreOptions.planArgument(forURL: url)) }
        let child = try shell.start(
            ["restore"],
            arguments,
            pipes: source == nil ? .output : [.input, .output]
        )
        if let source { try Self.upload(source, to: child) }
        let (code, output) = try child.finish()
        guard code == 0 else { throw refusal(code, shell) }
        return output
    }

    private func refusal(_ code: Int32, _ shell: WorkPodShell) -> any Error {
        Terminal.standardError.write("note: nothing changed\n")
        return shell.failure(code, of: ["restore"])
    }

    /// The operator saves a restore's old data only after the new members have joined.
    private func awaitSafetyBackup(of served: KubernetesCluster) async throws {
        let goal = "the last restore's safety backup"
        try await Kubectl.wait(for: goal, atMost: .seconds(1800), reportingTo: .standardError) {
            try served.record()?.replaced == nil ? nil : "waiting for \(goal)"
        }
    }

    private func schedule(_ request: Object, of served: KubernetesCluster) throws {
        // The nulls remove what an earlier restore left in the spec.
        func complete(_ object: Object, _ keys: [String]) -> Object {
            .map(Dictionary(uniqueKeysWithValues: keys.map { ($0, object[$0]) }))
        }
        var restore = complete(request, ["id", "to", "allowOldUsers"])
        restore["from"] = complete(
            request["from"],
            ["backup", "cluster", "timeline", "file", "url", "urlSecretRef"]
        )
        if !request["to"].isNull { restore["to"] = complete(request["to"], ["time", "revision"]) }
        let outcome = "scheduled for restore \(source(of: request))"
        try served.patch(spec: ["restore": restore], dryRun: dryRun, outcome: outcome)
        let current: Object = request["from", "urlSecretRef"]
        let earlier: Object = served.object["spec", "restore", "from", "urlSecretRef"]
        if dryRun || (current.isNull && earlier.isNull) { return }
        RestoreSecrets(cluster: served).deleteAll(except: current["name"].stringValue)
    }

    private func source(of request: Object) -> String {
        if let time = request["to", "time"].stringValue { return "to \(time)" }
        if let revision = request["to", "revision"].intValue { return "to revision \(revision)" }
        if options.undo { return "from the data that its last restore replaced" }
        if let file = options.fromFile { return "from \(file == "-" ? "standard input" : file)" }
        if options.fromUrl != nil { return "from the URL" }
        if let timeline = options.goal.wanted.timeline { return "from timeline \(timeline)" }
        return options.to == "latest" ? "from the latest backup" : "from backup \(options.to)"
    }

    // MARK: - Uploading

    private static func open(_ path: String) throws -> Int32 {
        let descriptor = path == "-" ? 0 : unsafe Libc.open(path, O_RDONLY | O_CLOEXEC)
        var status = stat()
        guard descriptor >= 0, unsafe fstat(descriptor, &status) == 0 else {
            throw CommandFailure(.notFound, "cannot open \(path): \(systemMessage(errno))")
        }
        guard status.st_mode & S_IFMT != S_IFDIR, isatty(descriptor) == 0 else {
            throw CommandFailure(
                .usage,
                "\(path == "-" ? "standard input" : path) is not a snapshot file",
                remedy: status.st_mode & S_IFMT == S_IFDIR
                    ? "make one from a copy of the data directory: `mkdir copy && cp -aL "
                        + "\(path.shellQuoted)/. copy && etcd-member snapshot salvage --data-dir "
                        + "copy --output saved.db`"
                    : "pipe a file from `etcdctl snapshot save` into it"
            )
        }
        return descriptor
    }

    private static func upload(_ descriptor: Int32, to child: ChildProcess) throws {
        var status = stat()
        let total = unsafe fstat(descriptor, &status) == 0 ? Int64(status.st_size) : 0
        let suffix = total > 0 ? " of \(Quantity(bytes: total).rounded)" : ""
        let line = StatusLine()
        defer { line.end() }
        var sent: Int64 = 0
        do {
            while let part = try ChildProcess.read(from: descriptor, named: "the snapshot"),
                child.write(part)
            {
                sent += Int64(part.count)
                line.show("uploaded \(Quantity(bytes: sent).rounded)\(suffix)")
            }
        } catch {
            child.terminate()
            throw error
        }
    }
}

extension RestoreOptions {
    /// The arguments for the same command in a work Pod, which reads a file from its standard
    /// input. They omit --from-url, which may hold a secret.
    fileprivate var forwarded: [String] {
        var words: [String] = plan ? ["--plan"] : []
        words.append("--to=\(to)")
        if let time { words.append("--time=\(time)") }
        if let revision { words.append("--revision=\(revision)") }
        if let fromFile {
            words.append("--from-file=-")
            let names: [String] = fromFile == "-" ? [] : StoredNames.around(absolutePath(fromFile))
            words += names.map { "--stored-name=\($0)" }
        }
        words += prefixes.map { "--only-prefix=\($0)" }
        if let id { words.append("--id=\(id)") }
        if missingOnly { words.append("--missing-only") }
        if revokeLeases { words.append("--revoke-leases") }
        if force { words.append("--force") }
        if undo { words.append("--undo") }
        if allowOldUsers { words.append("--allow-old-users") }
        return words
    }
}
