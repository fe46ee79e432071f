package import DiskIO
package import EtcdProto
package import Logging
import Member
package import NIOCore
import NIOPosix
import Raft

/// A running member: its data directory, event loop and ports.
package final class MemberServer: Sendable {
    package let identity: Identity
    /// The bound addresses, with the actual port if the flags specified port 0.
    package let clientAddresses: [SocketAddress]
    package let peerAddresses: [SocketAddress]

    private let eventLoop: any EventLoop
    private let assembly: NIOLoopBound<MemberComponents>
    private let ports: MemberPorts
    private let watchdog: LoopWatchdog
    private let directory: DataDirectory
    private let logger: Logger

    /// How long open calls may continue during shutdown.
    private static let drainTime = TimeAmount.seconds(2)

    /// Starts a member on one event loop and returns once it is listening. It logs that it is ready
    /// once it has reached its peers. `onFatal` is called if the member cannot continue, on the
    /// loop or on the thread that has found damage.
    ///
    /// - Parameter clientLoops: Other loops for the connections of `--listen-client-urls`.
    package static func start(
        _ settings: Settings,
        disk: any Disk = FileDisk(),
        eventLoop: any EventLoop,
        clientLoops: (any EventLoopGroup)? = nil,
        logger: Logger,
        onFatal: @escaping @Sendable (Fatal) -> Void
    ) async throws(Fatal) -> MemberServer {
        let (path, wal) = (settings.dataDirectory, settings.walDirectory)
        try DataDirectory.convert(settings, on: disk, logger: logger)
        var claimed: DataDirectory?
        if try DataDirectory.exists(path, on: disk) {
            claimed = try DataDirectory(claiming: path, walDirectory: wal, on: disk)
        }
        let gate = NIOLoopBoundBox.makeBoxSendingValue(ConnectionGate(), eventLoop: eventLoop)
        let security = try PortSecurity(settings, disk: disk, logger: logger)
        var threads: ClientThreads?
        if let clientLoops { threads = try await ClientThreads(clientLoops, memberLoop: eventLoop) }
        let ports = try await MemberPorts.bind(settings, security, gate, threads, on: eventLoop)
        ports.acceptPeers()
        do throws(Fatal) {
            let directory: DataDirectory
            if let claimed {
                directory = claimed
            } else {
                directory = try DataDirectory(claiming: path, walDirectory: wal, on: disk)
            }
            let start = try await firstStart(
                settings,
                directory,
                disk,
                security.dialer,
                eventLoop,
                logger
            )
            let plan = MemberComponents.Plan(
                settings: settings,
                directory: directory,
                disk: disk,
                first: start?.first,
                remotes: start?.peers ?? [],
                dialer: security.dialer,
                eventLoop: eventLoop,
                clientThreads: threads,
                clientLimit: ports.clientLimit,
                logger: logger,
                onFatal: onFatal
            )
            let server = try await build(plan, gate, ports)
            ports.acceptClients()
            return server
        } catch {
            await ports.close()
            throw error
        }
    }

    /// Whether to bootstrap or join; nil if the member restarts from its WAL.
    private static func firstStart(
        _ settings: Settings,
        _ directory: DataDirectory,
        _ disk: any Disk,
        _ dialer: PeerDialer,
        _ eventLoop: any EventLoop,
        _ logger: Logger
    ) async throws(Fatal) -> BootstrapPlanner.Decision? {
        var unstartedLog: (member: MemberID, cluster: ClusterID)?
        if try directory.hasLog() {
            if try directory.isStamped() { return nil }
            do throws(StartError) {
                unstartedLog = try Startup.ownerOfUnstartedLog(on: disk, directory: directory.log)
            } catch {
                throw .start(error)
            }
            guard unstartedLog != nil else { return nil }
        } else {
            try directory.refuseMissingWAL()
        }
        if let flag = settings.discoveryFlag {
            throw Fatal(
                .configuration,
                "flag --\(flag) asks for discovery, which etcd-member does not support",
                remedy: "start a new member with --initial-cluster instead"
            )
        }
        let first = BootstrapPlanner(
            settings: settings,
            unstartedLog: unstartedLog,
            dialer: dialer,
            eventLoop: eventLoop,
            logger: logger
        )
        return try await first.decide()
    }

    private static func build(
        _ plan: MemberComponents.Plan,
        _ gate: NIOLoopBoundBox<ConnectionGate>,
        _ ports: MemberPorts
    ) async throws(Fatal) -> MemberServer {
        do {
            let loop = plan.eventLoop
            let built = try await loop.submit {
                NIOLoopBound(try MemberComponents(plan), eventLoop: loop)
            }.get()
            if plan.first == nil, plan.settings.initialCorruptCheck {
                try await refuseCorruption(built, plan)
            }
            return try await loop.submit {
                let assembly = built.value
                gate.value.open(assembly)
                assembly.start(plan.remotes)
                return MemberServer(assembly, plan, ports)
            }.get()
        } catch let error as Fatal {
            throw error
        } catch {
            throw Fatal(
                .failure,
                "\(error)",
                remedy: "this is a bug in etcd-member; please report it"
            )
        }
    }

    /// Compares the local data with the peers' before any client is served.
    private static func refuseCorruption(
        _ assembly: NIOLoopBound<MemberComponents>,
        _ plan: MemberComponents.Plan
    ) async throws {
        let differing = try await plan.eventLoop.flatSubmit {
            assembly.value.monitor.differingPeers()
        }.get()
        guard let other = differing.first else { return }
        let voters = try await plan.eventLoop.submit {
            assembly.value.loop.member.membership.voters.map(\.id)
        }.get()
        // Report corruption only if a majority of voters disagrees. Otherwise this member may hold
        // the correct data, and must not be replaced.
        let isOutvoted = voters.count(where: differing.contains) > voters.count / 2
        let closed = plan.eventLoop.flatSubmit {
            assembly.value.loop.halt()
            assembly.value.closeClients()
            return assembly.value.loop.closeFiles()
        }
        _ = try? await closed.get()
        plan.directory.release()
        throw Fatal(
            isOutvoted ? .corruption : .failure,
            """
            found data inconsistency with peers: this member's hash differs from that of \
            \(differing.count) other member(s), including \(other) \
            (--experimental-initial-corrupt-check)
            """,
            remedy: "replace this member, or the other members if their data is wrong"
        )
    }

    private init(_ assembly: MemberComponents, _ plan: MemberComponents.Plan, _ ports: MemberPorts)
    {
        identity = assembly.identity
        eventLoop = plan.eventLoop
        self.assembly = NIOLoopBound(assembly, eventLoop: plan.eventLoop)
        self.ports = ports
        peerAddresses = ports.peerAddresses
        clientAddresses = ports.clientAddresses
        watchdog = LoopWatchdog(
            assembly.loop,
            clientAddresses: ports.clientAddresses,
            electionMilliseconds: plan.settings.electionMilliseconds
        )
        directory = plan.directory
        logger = plan.logger
    }

    /// Transfers leadership and logins, stops accepting connections, briefly lets open calls
    /// finish, flushes the backend and closes the files.
    package func stop() async {
        logger.info("stopping")
        let assembly = assembly
        let handedOver = eventLoop.makePromise(of: Void.self)
        eventLoop.execute { assembly.value.loop.handOver { handedOver.succeed() } }
        await settle(handedOver.futureResult)
        let shared = eventLoop.makePromise(of: Void.self)
        eventLoop.execute { assembly.value.logins.handOver { shared.succeed() } }
        await settle(shared.futureResult)
        await ports.close()
        let drained = eventLoop.makePromise(of: Void.self)
        eventLoop.execute {
            assembly.value.drainClients { drained.succeed() }
            // Watch streams never finish by themselves.
            assembly.value.watches.stop()
            assembly.value.loop.eventLoop.assumeIsolated().scheduleTask(in: Self.drainTime) {
                assembly.value.closeClients()
                drained.succeed()
            }
        }
        await settle(drained.futureResult)
        let flushed = eventLoop.makePromise(of: Void.self)
        eventLoop.execute { assembly.value.loop.flushBackend { flushed.succeed() } }
        await settle(flushed.futureResult)
        let saved = eventLoop.submit {
            assembly.value.loginFile.save(assembly.value.loop.member.loginTable)
        }
        await settle(saved)
        await halt()
        logger.info("stopped")
    }

    /// Stops abruptly, like a crash, except that the files are closed. For tests.
    package func kill() async {
        await ports.close()
        await halt()
    }

    private func halt() async {
        watchdog.stop()
        let assembly = assembly
        let halted = eventLoop.submit {
            assembly.value.loop.halt()
            assembly.value.closeClients()
            assembly.value.peerPort.closeAll()
        }
        await settle(halted)
        let loop = eventLoop
        let closed = loop.flatSubmit { assembly.value.loop.closeFiles() }
        await settle(closed)
        directory.release()
    }

    /// Ignores errors: these futures fail only if the loop has already shut down.
    private func settle(_ future: EventLoopFuture<Void>) async {
        _ = try? await future.get()
    }

    // MARK: For tests and tools

    /// The leader and term as this member sees them.
    package func leadership() async throws -> (leader: MemberID, term: UInt64) {
        let assembly = assembly
        return try await eventLoop.submit {
            (assembly.value.loop.member.leader, assembly.value.loop.member.term.rawValue)
        }.get()
    }
}
