import ArgumentParser
import Libc
import Logging
import MachineOperator
import OperatorMetrics
import ProcessesAndFiles
import Verbs

struct Run: AsyncParsableCommand, ServiceCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run the operator for the clusters declared in spec files.",
        discussion: """
            Creates the declared clusters and keeps reconciling them in the foreground. Spec files \
            and directories are watched: an edit takes effect within a second or two, and an \
            invalid file changes nothing.

            Members keep running when the operator exits, unless --stop-on-exit is set. The next \
            operator that uses the same state directory reattaches to them.

            EXAMPLES
              # Try out a cluster; Ctrl-C stops its members too
              etcd-operator run quickstart.yaml --stop-on-exit

              # Manage all clusters declared in a directory
              etcd-operator run clusters/ --state-dir /var/lib/etcd-operator

              # Also serve Prometheus metrics
              etcd-operator run clusters/ --metrics-address 127.0.0.1:9379
            """
    )

    @Argument(
        help: ArgumentHelp(
            "Spec files, or directories of *.yaml, *.yml and *.json files.",
            discussion: "If omitted, only clusters already in the state directory are managed."
        )
    )
    var specs: [String] = []

    @Option(
        name: .shortAndLong,
        help: ArgumentHelp("A spec file or directory. Can be repeated.", valueName: "file"),
        completion: .file()
    )
    var filename: [String] = []

    @OptionGroup var state: StateOptions

    @Option(
        help: ArgumentHelp(
            "The binary for members that use the embedded engine.",
            discussion: "Default: etcd-member in the same directory as etcd-operator.",
            valueName: "path"
        )
    )
    var memberBinary: String?

    @Flag(help: "Stop the members too when the operator exits, and back up their last writes.")
    var stopOnExit = false

    @Option(
        help: ArgumentHelp(
            "Serve Prometheus metrics at http://HOST:PORT/metrics.",
            discussion: "The endpoint has no authentication. Default: disabled.",
            valueName: "host:port"
        )
    )
    var metricsAddress: MetricsAddress?

    @OptionGroup var page: StatusPageOption

    @Flag(help: "Write debug logs of each step to standard error.")
    var verbose = false

    func validate() throws {
        try page.check(metricsAddress)
    }

    func run() async throws {
        try StateDirectory.checkOwner(of: state.path)
        try checkSpecs()
        try checkMemberBinary()
        raiseFileLimit()
        returnLargeBuffersToSystem()
        #if DEBUG
        Terminal.standardError.write("This is a debug build: slow, and not for production.\n")
        #endif
        // These warnings are about members outliving the operator, which --stop-on-exit rules out.
        for warning in stopOnExit ? [] : ServiceContext().warnings {
            Terminal.standardError.write("warning: \(warning)\n")
        }
        var configuration = OperatorConfiguration(
            stateDirectory: state.path,
            specPaths: specs + filename,
            memberBinary: memberBinary,
            stopOnExit: stopOnExit
        )
        configuration.metricsAddress = metricsAddress
        configuration.servesStatusPage = page.statusPage
        // Interleaved debug logs would garble lines that are updated in place.
        let terminal = verbose ? Terminal.standardOutput.plain : Terminal.standardOutput
        let report = RunReport(
            stateDir: state.stateDir,
            stopsOnExit: stopOnExit,
            terminal: terminal
        )
        var display = RunDisplay(report: report, terminal: terminal)
        let logger = Logger.standardError("etcd-operator", level: verbose ? .debug : .error)
        let local = try LocalOperator(configuration, logger: logger)
        let interruption = Interruption()
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await Run.work(local, until: interruption) }
            // Runs outside the tasks that a signal cancels, so that shutdown messages are still
            // shown.
            for await progress in local.progress { display.show(progress) }
            try await group.waitForAll()
        }
    }

    /// Runs the operator until the first signal, then shuts it down gracefully.
    private static func work(
        _ local: LocalOperator,
        until interruption: Interruption
    ) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await local.run() }
            group.addTask { await interruption.first() }
            try await group.next()
            group.cancelAll()
            try await group.waitForAll()
        }
    }

    /// Fails on missing or invalid spec files, which are probably typos, unless the state directory
    /// already has clusters to manage.
    private func checkSpecs() throws {
        // Existing clusters must be managed regardless of their spec files, whose disk may be hung.
        let known = try? StateDirectory(existing: state.path).clusters()
        guard known?.isEmpty ?? true else { return }
        let paths = specs + filename
        for path in paths where unsafe access(path, F_OK) != 0 {
            throw CommandFailure(.notFound, "\(path): no such file or directory")
        }
        var sources: [SpecSource] = []
        for path in paths {
            // The operator reports skipped files once it watches them.
            let found = try SpecSource.files(at: path, orNone: true, quietly: true)
            sources += found
            guard found.isEmpty else { continue }
            Terminal.standardError.write(
                "\(path): directory has no \(SpecFile.patterns) specs yet\n"
            )
        }
        var files = try sources.map { try $0.parse() }
        files.removeAll { $0.errors.isEmpty && $0.declarations.isEmpty && !$0.skipped.isEmpty }
        guard !files.isEmpty, files.allSatisfy({ !$0.errors.isEmpty }) else { return }
        Terminal.standardError.write(lines: files.flatMap(\.errors))
        throw CommandFailure(.failed, "no valid spec file to run; fix the errors above")
    }

    private func checkMemberBinary() throws {
        guard let memberBinary, unsafe access(memberBinary, X_OK) != 0 else { return }
        let reason = systemMessage(errno)
        throw CommandFailure(
            .failed,
            "cannot execute member binary \(memberBinary): \(reason); check --member-binary"
        )
    }
}
