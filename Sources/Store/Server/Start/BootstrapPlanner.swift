import EtcdProto
import Logging
import Member
import NIOCore
import NIOHTTP1
import NIOPosix
import TLS

/// Decides how a member without a WAL starts: which cluster it bootstraps or joins, and with which
/// ID. Also checks that the member has not been bootstrapped before.
struct BootstrapPlanner {
    let settings: Settings
    /// The IDs in a WAL whose first start crashed before it was complete. If that start was
    /// bootstrapping this same cluster, bootstrapping resumes: such a WAL proves that no votes or
    /// acknowledged entries were lost.
    let unstartedLog: (member: MemberID, cluster: ClusterID)?
    let dialer: PeerDialer
    let eventLoop: any EventLoop
    let logger: Logger

    /// Longer than the 30 s for which a cluster's DNS usually caches that a name does not exist.
    private static let nameTimeout = TimeAmount.seconds(40)

    /// A peer's name does not resolve, or not in time.
    private struct UnresolvedName: Error {}

    struct Decision {
        let first: Startup.FirstStartMode
        /// Members of the cluster that is joined.
        let peers: [MemberInfo]
    }

    private struct RunningClusterInfo {
        let clusterID: ClusterID
        let members: [MemberInfo]
    }

    func decide() async throws(Fatal) -> Decision {
        let cluster: InitialCluster
        let local: MemberInfo
        do throws(ClusterConfigurationError) {
            cluster = try InitialCluster(
                parsing: settings.initialCluster,
                token: settings.initialClusterToken
            )
            local = try cluster.localMember(
                named: settings.name,
                advertising: settings.initialAdvertisePeerURLs.map(\.description)
            )
        } catch {
            throw Fatal(
                .configuration,
                "\(error)",
                remedy: "check --initial-cluster, --name and --initial-advertise-peer-urls"
            )
        }
        let others = cluster.members.filter { $0.id != local.id }
        let isFounding = unstartedLog.map { $0 == (local.id, cluster.clusterID) } ?? false
        if settings.joinsExisting, !isFounding { return try await join(cluster, others) }
        try await refuseSecondBootstrap(local, cluster, others)
        return Decision(first: .bootstrap(cluster, member: local.id), peers: [])
    }

    /// Takes the IDs from the running cluster's member list, since they depend on when each member
    /// was added. A lagging peer may not list this member yet, so the others are asked too.
    ///
    /// - Parameter deadline: Until then, it retries if no peer responds and a name does not
    ///   resolve. Nil on the first attempt.
    private func join(
        _ cluster: InitialCluster,
        _ others: [MemberInfo],
        until deadline: NIODeadline? = nil
    ) async throws(Fatal) -> Decision {
        var mismatch: ClusterConfigurationError?
        var unresolved: [String] = []
        for url in others.flatMap(\.peerURLs) {
            let response: RunningClusterInfo?
            do throws(UnresolvedName) {
                response = try await ask(url)
            } catch {
                unresolved.append(url)
                continue
            }
            guard let running = response else { continue }
            let id: MemberID
            do throws(ClusterConfigurationError) {
                id = try cluster.idOfMember(named: settings.name, in: running.members)
            } catch {
                mismatch = mismatch ?? error
                continue
            }
            let peers = running.members.filter { $0.id != id }
            try await refuseOtherVersions(of: peers)
            return Decision(first: .join(running.clusterID, member: id), peers: peers)
        }
        if let mismatch {
            throw Fatal(
                .bootstrapRefused,
                "\(mismatch)",
                remedy:
                    """
                    run `etcdctl member add` first, and make --initial-cluster match `etcdctl \
                    member list`
                    """
            )
        }
        let end: NIODeadline = deadline ?? (NIODeadline.now() + Self.nameTimeout)
        if !unresolved.isEmpty, NIODeadline.now() < end, !Task.isCancelled {
            if deadline == nil {
                let urls = unresolved.joined(separator: ",")
                logger.warning("waiting for peer names to resolve", metadata: ["urls": "\(urls)"])
            }
            // Cancellation only shortens the pause; the next attempt is then the last.
            try? await Task.sleep(for: .milliseconds(250))
            return try await join(cluster, others, until: end)
        }
        throw Fatal(
            .bootstrapRefused,
            "cannot fetch cluster info from peer urls: "
                + "could not retrieve cluster information from the given URLs",
            remedy:
                "run `etcdctl member add` first, and start this member while the cluster is running"
        )
    }

    /// Refuses to join if the cluster version is newer than ours, since it may use unknown
    /// features, or if a peer is older than 3.5, since it cannot apply our log entries. Peers that
    /// do not respond are ignored.
    private func refuseOtherVersions(of peers: [MemberInfo]) async throws(Fatal) {
        let own = settings.announced
        for url in peers.flatMap(\.peerURLs) {
            guard let answer = try? await get("/version", from: url), answer.status == .ok else {
                continue
            }
            let said = answer.headers.first(name: "X-Server-Version").flatMap { ServerVersion($0) }
            if let server = said ?? VersionDocument.serverVersion(in: answer.body),
                server < AnnouncedVersion.minimumCluster
            {
                throw Self.incompatible(
                    "\(url) runs version \(server)",
                    "upgrade that member to 3.5 first"
                )
            }
            if let agreed = VersionDocument.clusterVersion(in: answer.body),
                agreed > own.client.withoutPatch
            {
                throw Self.incompatible(
                    "cluster version is \(agreed), this member's version is \(own.client)",
                    "raise --compatibility, or first downgrade the cluster with `etcdctl downgrade`"
                )
            }
        }
    }

    private static func incompatible(_ why: String, _ remedy: String) -> Fatal {
        let what = "incompatible with current running cluster: \(why)"
        return Fatal(.bootstrapRefused, what, remedy: remedy)
    }

    /// Refuses, as etcd does, to bootstrap from an empty directory if this member has already run:
    /// it would forget its votes and acknowledged entries. Peers that do not respond are ignored.
    private func refuseSecondBootstrap(
        _ local: MemberInfo,
        _ cluster: InitialCluster,
        _ others: [MemberInfo]
    ) async throws(Fatal) {
        let urls = others.flatMap(\.peerURLs)
        let answers = await withTaskGroup(of: RunningClusterInfo?.self) { group in
            for url in urls { group.addTask { try? await ask(url) } }
            return await group.reduce(into: [RunningClusterInfo]()) { all, one in
                if let one { all.append(one) }
            }
        }
        for running in answers where running.clusterID == cluster.clusterID {
            guard let known = running.members.first(where: { $0.id == local.id }),
                // A member has a name from the start, but client URLs only once it has served.
                !known.clientURLs.isEmpty
            else { continue }
            throw Fatal(
                .bootstrapRefused,
                "member \(local.id) has already been bootstrapped",
                remedy: "put its data directory back, or remove the member and add a new one"
            )
        }
    }

    private func ask(_ url: String) async throws(UnresolvedName) -> RunningClusterInfo? {
        guard let answer = try await get("/members", from: url), answer.status == .ok,
            let id = answer.headers.first(name: "X-Etcd-Cluster-ID"),
            let clusterID = ClusterID(hex: id),
            let members = try? MemberInfo.list(json: answer.body)
        else { return nil }
        return RunningClusterInfo(clusterID: clusterID, members: members)
    }

    /// The peer's response, or nil if it is unreachable.
    private func get(_ path: String, from url: String) async throws(UnresolvedName)
        -> BufferedHTTPResponse?
    {
        guard let peer = PeerAddresses(urls: [url]).current else { return nil }
        let promise = eventLoop.makePromise(of: BufferedHTTPResponse.self)
        eventLoop.execute { [dialer] in
            PeerClient(dialer: dialer, eventLoop: promise.futureResult.eventLoop).ask(
                PeerRequest(path: path, timeout: .seconds(1)),
                at: peer
            ) { promise.completeWith($0) }
        }
        do {
            return try await promise.futureResult.get()
        } catch {
            if Self.isUnresolved(peer.host, error) { throw UnresolvedName() }
            if error is TLSError {
                logger.warning(
                    "TLS connection to peer failed",
                    metadata: ["url": "\(url)", "error": "\(error)"]
                )
            }
            return nil
        }
    }

    /// A timeout counts too: the lookup may be slow, or have returned an outdated address.
    private static func isUnresolved(_ host: String, _ error: any Error) -> Bool {
        if let failure = error as? NIOConnectionError { return failure.dnsAError != nil }
        guard case ChannelError.connectTimeout = error else { return false }
        return !IPAddress.isValid(host)
    }
}
