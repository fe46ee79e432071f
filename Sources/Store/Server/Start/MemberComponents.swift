import DiskIO
import EtcdProto
import Logging
import Member
import NIOCore

/// The components of a member, created and connected on its event loop.
final class MemberComponents {
    /// Everything that is decided before the first file is opened.
    struct Plan: Sendable {
        let settings: Settings
        let directory: DataDirectory
        let disk: any Disk
        /// Whether to bootstrap or join; nil if a WAL exists.
        let first: Startup.FirstStartMode?
        /// Members of the cluster that is joined.
        let remotes: [MemberInfo]
        let dialer: PeerDialer
        let eventLoop: any EventLoop
        let clientThreads: ClientThreads?
        let clientLimit: ConnectionLimit
        let logger: Logger
        let onFatal: @Sendable (Fatal) -> Void
        let diskTimings = DiskTimings()
    }

    let identity: Identity
    let loop: MemberLoop
    let watches: WatchService
    let logins: LoginSharing
    let loginFile: LoginFile
    private let clientPort: ClientPort
    private let handshakeDelay: HandshakeDelay
    private let clientThreads: ClientThreads?
    let peerPort: PeerPort
    let monitor: CorruptionMonitor
    private let readyTime: TimeAmount
    /// Nil once it has been notified.
    private var initDaemon: SystemdNotifier?

    init(_ plan: Plan) throws(Fatal) {
        let settings = plan.settings
        // `--force-new-cluster` applies only here, to an existing WAL. Reopening must not force
        // again, because other members may have joined by then.
        let isForced = settings.forcesNewCluster && plan.first == nil
        let marker = VerifiedMarker(in: plan.directory.member, on: plan.disk)
        let isVerified = try onDisk { () throws(DiskError) in try marker.take() }
        let replica = try Replica(opening: plan, isForced: isForced, checksPages: !isVerified)
        identity = replica.identity
        try plan.directory.stamp(identity)
        if settings.bootstrapDefragBytes > 0 {
            try replica.defragment(ifFreeing: settings.bootstrapDefragBytes, plan.logger)
        }
        loop = MemberLoop(
            eventLoop: plan.eventLoop,
            replica: replica,
            reopen: { () throws(Fatal) in try Replica(opening: plan, checksPages: false) },
            identity: PeerIdentity(
                memberID: identity.memberID,
                clusterID: identity.clusterID,
                version: settings.announced.peer,
                peerURLs: settings.initialAdvertisePeerURLs.map(\.description)
            ),
            dialer: plan.dialer,
            spool: SnapshotSpool(directory: plan.directory.snapshots, disk: plan.disk),
            logger: plan.logger,
            onFatal: plan.onFatal
        )
        monitor = CorruptionMonitor(
            loop,
            interval: .nanoseconds(settings.corruptCheckNanoseconds),
            compactionInterval: .nanoseconds(
                settings.compactHashCheck ? settings.compactHashCheckNanoseconds : 0
            )
        )
        let logger = plan.logger
        initDaemon = settings.initDaemon
        // Only `LineLogHandler` can write these lines; with another handler they go to stderr.
        let lines = logger.handler as? LineLogHandler ?? LineLogHandler(level: .info, asJSON: true)
        loop.onLoggedWrites = { lines.write($0) }
        readyTime = .nanoseconds(settings.readyNanoseconds)
        let auth = Authenticator(loop: loop, settings: settings)
        logins = auth.sharing
        loginFile = LoginFile(path: plan.directory.logins, disk: plan.disk, logger: logger)
        peerPort = PeerPort(PeerEndpoints(loop: loop, announced: settings.announced, auth: auth))
        let responseBytes = settings.memoryBudget.responseBytes
        let calls = ServiceCalls(loop: loop, auth: auth, responseBytes: responseBytes)
        watches = WatchService(
            calls,
            maxRequestBytes: settings.maxMessageBytes,
            progressNanoseconds: settings.watchProgressNanoseconds
        )
        let services = ClientServices(calls, watches, plan.clientLimit, settings)
        if let share = settings.memoryShare { BudgetKeeper(calls, watches).follow(share) }
        clientPort = ClientPort(services, settings, eventLoop: plan.eventLoop)
        handshakeDelay = services.handshakeDelay
        clientThreads = plan.clientThreads
        loop.memory.clientLoops = clientThreads?.group
        clientThreads?.open(services, settings)
    }

    func start(_ remotes: [MemberInfo]) {
        loop.onReady = { [weak self] in
            self?.handshakeDelay.end()
            self?.loop.logger.info("ready to serve client requests")
            self?.notifyInitDaemon()
        }
        loginFile.load(into: loop.member)
        loop.start()
        logins.run()
        monitor.start()
        for remote in remotes { loop.transport.addRemote(remote.id, urls: remote.peerURLs) }
        loop.eventLoop.assumeIsolated().scheduleTask(in: readyTime) {
            self.reportReadyAfterTimeout()
        }
    }

    func acceptClient(_ channel: any Channel, role: ClientPort.Role) throws {
        try clientPort.accept(channel, role: role)
    }

    /// Rejects new calls and lets open ones finish. Calls back when all clients have disconnected.
    func drainClients(_ done: @escaping () -> Void) {
        let others = clientThreads?.drain() ?? loop.eventLoop.makeSucceededVoidFuture()
        clientPort.drain { others.assumeIsolated().whenComplete { _ in done() } }
    }

    func closeClients() {
        clientPort.closeAll()
        clientThreads?.closeAll()
    }

    /// Notifies the init system after the timeout, even without a quorum. It may be waiting
    /// for this member before it starts the others that would restore the quorum.
    private func reportReadyAfterTimeout() {
        guard !loop.isStopped, loop.onReady != nil else { return }
        loop.logger.warning("timed out waiting for the ready notification")
        notifyInitDaemon()
    }

    private func notifyInitDaemon() {
        initDaemon.take()?.notifyReady(loop.logger)
    }
}
