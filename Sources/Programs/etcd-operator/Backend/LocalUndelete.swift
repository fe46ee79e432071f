import ArgumentParser
import Backup
import BackupJobs
import ClusterAPI
import Controller
import MachineOperator
import ProcessesAndFiles
import Synchronization
import Verbs

struct LocalUndelete: LocalBackend, UndeleteTarget {
    @Argument(help: clusterNameHelp, completion: .clusterNames)
    var cluster: String

    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func undelete(_ options: UndeleteOptions) async throws {
        let name = try namespace.name(in: [cluster])
        let directory = try state.open()
        _ = try directory.resource(name)
        // The work Pod's state directory means nothing to the plugin's user.
        let stateFlag: String =
            options.attached ? "" : state.stateDir.map { " --state-dir \($0.shellQuoted)" } ?? ""
        let line = StatusLine()
        defer { line.end() }
        try await withTemporaryDirectory { folder in
            let registry = try ClusterRegistry(of: directory.cluster(name), in: folder) {
                line.show($0)
            }
            let run = UndeleteRun(
                options: options,
                target: try await registry.key(kind: options.kind, name: options.object),
                registry: registry,
                clusterArguments: name.argument + stateFlag,
                line: line
            )
            try await run.run()
            await registry.disconnect()
        }
    }
}

private struct UndeleteRun {
    private static let howToStop: String = """
        Stop kube-controller-manager on every control plane node, or it deletes restored objects:
          kubeadm     mv /etc/kubernetes/manifests/kube-controller-manager.yaml /etc/kubernetes/
          k3s, RKE2   set disable-controller-manager: true in config.yaml, and restart the server
          Talos       set machine.controlPlane.controllerManager.disabled: true

        """

    let options: UndeleteOptions
    let target: RegistryKey
    let registry: ClusterRegistry
    let clusterArguments: String
    let line: StatusLine

    private var command: String {
        "\(options.attached ? "kubectl " : "")etcd-operator undelete \(clusterArguments)"
    }

    func run() async throws {
        // Read the Lease first, so that its quiet period passes during the comparison.
        var lease = try await ControllerManagerLease.read(in: registry)
        let readAt = ContinuousClock.now
        let asks = lease == nil && !options.controllersStopped
        if options.attached, !asks { terminateWhenInputCloses() }
        var evidence =
            if let point = options.to {
                try await UndeleteEvidence(of: target, at: point, in: registry)
            } else {
                try await UndeleteEvidence(of: target, in: registry, command: command)
            }
        let first = try await plan(evidence)
        show(first)
        try check(first)
        if options.plan { return }
        if let renewed = lease {
            lease = try await awaitExpiry(of: renewed, readAt: readAt)
        } else if asks {
            Terminal.standardError.write(Self.howToStop)
            try options.confirmControllersStopped()
            if options.attached { terminateWhenInputCloses() }
        }
        await registry.disconnect()
        if first.cancelsDeletions {
            Terminal.standardError.write("note: the deletion was in progress; comparing again\n")
            try await evidence.refresh(from: registry)
        }
        // The cluster may have changed while the controllers ran.
        let final = try await plan(evidence)
        if first.cancelsDeletions || final.warnings != first.warnings { show(final) }
        try check(final)
        try await write(final)
        let last = try await ControllerManagerLease.read(in: registry)
        guard last?.revision == lease?.revision else {
            throw CommandFailure(
                .failed,
                "kube-controller-manager ran meanwhile, and may have deleted restored objects",
                remedy: "stop it, and run the command again"
            )
        }
        Terminal.standardError.write("Start kube-controller-manager again.\n")
    }

    private func plan(_ evidence: UndeleteEvidence) async throws -> UndeletePlan {
        let allowed = Set(options.allow.compactMap { UndeletePlan.Risk(rawValue: $0.rawValue) })
        line.show("checking today's objects")
        return try await UndeletePlan(evidence, allowing: allowed, in: registry, command: command)
    }

    private func show(_ plan: UndeletePlan) {
        line.end()
        var warnings: [String] = plan.warnings
        if let past = registry.past {
            warn(of: past.outage)
            announceResolution(of: past)
            if let caveat = past.caveat { warnings.append(caveat) }
        }
        var table = Table(["KIND", "NAME", "ACTION"])
        for step in plan.steps {
            let key = step.object.key
            table.add([key.resource, key.qualifiedName, step.action.rawValue])
        }
        if !plan.steps.isEmpty { Terminal.standardOutput.write(table.text) }
        for warning in warnings { Terminal.standardError.write("warning: \(warning)\n") }
        for note in plan.notes { Terminal.standardError.write("note: \(note)\n" as String) }
    }

    /// Throws if the plan is refused, or writes nothing.
    private func check(_ plan: UndeletePlan) throws {
        line.end()
        if !plan.refusals.isEmpty {
            let reasons: [String] = plan.refusals.map { $0.escapingControls() }
            let lines: [String] = ["nothing was written:"] + reasons
            throw CommandFailure(.unsafe, lines: lines.joined(separator: "\n  "))
        }
        guard plan.written.isEmpty else { return }
        throw CommandFailure(
            .notFound,
            "nothing to undelete for \(target.path) from \(registry.past?.name ?? "that point")",
            remedy: "`backup log` shows the key's history, and --to names another point"
        )
    }

    /// Returns the Lease once it has been unchanged for its quiet period.
    private func awaitExpiry(
        of first: ControllerManagerLease,
        readAt: ContinuousClock.Instant
    ) async throws -> ControllerManagerLease? {
        var (known, since): (ControllerManagerLease?, ContinuousClock.Instant) = (first, readAt)
        var hasExplained = false
        defer { line.end() }
        while true {
            let elapsed: Duration = ContinuousClock.now - since
            // The wait may be long, and a control plane node may restart meanwhile.
            await registry.disconnect()
            let lease = try await ControllerManagerLease.read(in: registry)
            if lease?.revision != known?.revision {
                (known, since) = (lease, ContinuousClock.now)
                if !hasExplained {
                    line.end()
                    Terminal.standardError.write(Self.howToStop)
                    Terminal.standardError.write("This command continues once it has stopped.\n")
                }
                hasExplained = true
            } else if elapsed >= first.quietPeriod {
                return lease
            }
            line.show("waiting for the Lease of kube-controller-manager to expire")
            try await Task.sleep(for: .seconds(1))
        }
    }

    private func write(_ plan: UndeletePlan) async throws {
        guard let keys = registry.keys else { fatalError("nothing was compared") }
        let line = self.line
        // Any other plan only creates keys.
        if plan.cancelsDeletions, let backup = try await keys.backUp(tell: { line.show($0) }) {
            line.end()
            Terminal.standardError.write("note: backup \(backup) has the overwritten values\n")
        }
        let remedy = "run the command again before you start kube-controller-manager"
        let interruption = "interrupted: some objects may not be restored; \(remedy)"
        lastWord.withLock { $0 = interruption }
        var wayBack = ""
        defer {
            line.end()
            Terminal.standardError.write(wayBack)
        }
        let objects = plan.written
        let names = objects.map(\.key)
        let outcome = try await keys.apply(objects) { outcome in
            wayBack = describeWayBack(from: outcome.creations, of: names)
            lastWord.withLock { $0 = wayBack + interruption }
            line.show("\(outcome)")
        }
        line.end()
        Terminal.standardOutput.write("\(outcome)\n")
        guard outcome.restored == objects.count else {
            throw CommandFailure(.failed, "some objects were skipped", remedy: remedy)
        }
    }

    private func describeWayBack(from revisions: [Int64], of keys: [RegistryKey]) -> String {
        guard !revisions.isEmpty else { return "" }
        // The plugin's `exec` needs kube-apiserver.
        let (place, runner) =
            options.attached
            ? (" where etcdctl reaches this etcd", "")
            : (" with etcdctl installed", "etcd-operator exec \(clusterArguments) -- ")
        return "note: to go back, run this\(place). It deletes the keys that this run created, if "
            + "they are unchanged:\n  \(runner)\(WayBack.command(undoing: revisions, of: keys))\n"
    }
}
