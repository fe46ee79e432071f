import CLinux
import DiskIO
import Glibc
import LMDBStore
import Logging
import NIOCore
import NIOPosix

/// The main function of `etcd-member`: parses flags, starts the member and handles signals.
package enum Launcher {
    /// Runs a member until a signal stops it, then exits with an `ExitCode`. Call it on the main
    /// thread before any other thread exists; it waits for signals there.
    ///
    /// - Parameters:
    ///   - commands: The offline commands, as `--help` lists them.
    ///   - runCommand: Runs the command that the arguments name; nil if they name none.
    package static func run(
        arguments: [String],
        environment: [String: String],
        workingDirectory: String,
        release: String,
        commands: [String],
        runCommand: (_ arguments: [String], _ workingDirectory: String) throws(Fatal) -> ExitCode?
    ) -> Never {
        ThreadCounts.limitProcess()
        let flags: FlagParser
        do throws(Fatal) {
            if let code = try runCommand(arguments, workingDirectory) {
                exit(code.rawValue)
            }
            flags = try FlagParser(arguments: arguments, environment: environment)
            if flags.isGiven("help") {
                StandardStream.output.write(Usage.help(commands: commands))
                exit(ExitCode.stopped.rawValue)
            }
            if flags.isGiven("version") {
                let announced = AnnouncedVersion(level: flags.value("compatibility"))
                StandardStream.output.write(Usage.version(announced, release: release))
                exit(ExitCode.stopped.rawValue)
            }
        } catch {
            end(with: error, logger: nil)
        }
        var settings: Settings
        let sink: LogSink
        let isJSON = flags.value("log-format") == "json"
        do throws(Fatal) {
            settings = try Settings(flags, workingDirectory: workingDirectory)
            settings.initDaemon = SystemdNotifier(environment)
            settings.memoryShare = MemoryShare.measure()
            sink = try LogSink(settings.logOutputs)
        } catch {
            let logger = Logger(label: "etcd-member") { _ in
                LineLogHandler(level: .critical, asJSON: isJSON)
            }
            end(with: flags.located(error), logger: logger)
        }
        // Each client connection takes a file descriptor, and the WAL needs some too.
        _ = clinux_raise_descriptors()
        clinux_retain_free_memory()
        exitOnUnreadablePage(in: settings.dataDirectory)
        Signals.block()
        let level = settings.logLevel
        let logger = Logger(label: "etcd-member") { _ in
            LineLogHandler(level: level, asJSON: isJSON, sink: sink)
        }
        for warning in settings.warnings { logger.warning("\(warning)") }
        if settings.skipsSyncs { skipSyncs(logger) }
        let starting = Task { [settings] in await start(settings, logger, sink) }
        // Not inlined into the log call, whose arguments are not evaluated at a higher log level.
        let first = Signals.next()
        logger.info("received signal; shutting down", metadata: ["signal": "\(first)"])
        // A member that is joining stops waiting for its peers' names.
        starting.cancel()
        Task {
            await starting.value.stop()
            sink.flush()
            exit(ExitCode.stopped.rawValue)
        }
        // A second signal exits immediately.
        let second = Signals.next()
        logger.warning(
            "received second signal; exiting immediately",
            metadata: ["signal": "\(second)"]
        )
        sink.flush()
        exit(ExitCode.stopped.rawValue)
    }

    /// A failed read of a mapped file raises SIGBUS. The next start then reads the whole database,
    /// so that a bad sector keeps the member down and a short file counts as damage.
    private static func exitOnUnreadablePage(in data: String) {
        let marker = StoreFolder(data + "/member/store", on: FileDisk()).suspectMarker
        let message =
            "etcd-member: cannot read a mapped file: input/output error, or it was truncated: "
            + "check the disk (`dmesg`), then restart\n"
        unsafe clinux_exit_on_unreadable_page(marker, message, ExitCode.diskFailure.rawValue)
    }

    private static func skipSyncs(_ logger: Logger) {
        let result = clinux_skip_syncs()
        if result == 0 {
            logger.warning("fsync is disabled by --unsafe-no-fsync; a power loss will lose data")
        } else {
            logger.warning(
                "cannot apply --unsafe-no-fsync without seccomp; fsync stays enabled",
                metadata: ["errno": "\(-result)"]
            )
        }
    }

    private static func start(
        _ settings: Settings,
        _ logger: Logger,
        _ sink: LogSink
    ) async -> MemberServer {
        @Sendable func fail(_ fatal: Fatal) -> Never {
            if sink.writesOnlyFiles { StandardStream.error.write("etcd-member: \(fatal)\n") }
            logger.critical("\(fatal.description)")
            sink.flush()
            exit(fatal.code.rawValue)
        }
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let threads = settings.ports.clientThreads
        do throws(Fatal) {
            let server = try await MemberServer.start(
                settings,
                eventLoop: group.next(),
                clientLoops: threads > 0
                    ? MultiThreadedEventLoopGroup(numberOfThreads: threads) : nil,
                logger: logger,
                // Exit at once: the state in memory may no longer match the disk.
                onFatal: { fatal in fail(fatal) }
            )
            logger.info(
                "listening",
                metadata: [
                    "name": "\(settings.name)",
                    "member-id": "\(server.identity.memberID)",
                    "cluster-id": "\(server.identity.clusterID)",
                    "client-urls": "\(list(settings.listenClientURLs))",
                    "client-threads": "\(threads)",
                    "peer-urls": "\(list(settings.listenPeerURLs))",
                    "data-dir": "\(settings.dataDirectory)",
                    "version": "\(settings.announced.client)",
                ]
            )
            return server
        } catch {
            fail(error)
        }
    }

    private static func list(_ urls: [ListenURL]) -> String {
        urls.map(\.description).joined(separator: ",")
    }

    /// Reports the error in one line and exits with its code. Offline commands and flag syntax
    /// errors have no logger, and print plain text.
    private static func end(with fatal: Fatal, logger: Logger?) -> Never {
        if let logger {
            logger.critical("\(fatal.description)")
        } else {
            StandardStream.error.write("etcd-member: \(fatal)\n")
        }
        exit(fatal.code.rawValue)
    }
}

/// Unbuffered standard output and standard error.
package enum StandardStream: Int32, Sendable {
    case output = 1
    case error = 2

    package func write(_ text: String) {
        var text = text
        text.withUTF8 { bytes in
            // There is nowhere to report a failed write.
            _ = unsafe Glibc.write(rawValue, bytes.baseAddress, bytes.count)
        }
    }

    /// Writes all of the bytes; false on an error.
    package func write(_ bytes: [UInt8]) -> Bool {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = unsafe rest.withUnsafeBytes {
                unsafe Glibc.write(rawValue, $0.baseAddress, $0.count)
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return false }
            rest.removeFirst(count)
        }
        return true
    }

    package var isTerminal: Bool { isatty(rawValue) == 1 }
}
