import EtcdProto
import Logging
import Member
import NIOCore
import NIOHTTP1
import Raft

/// All links to peers: follows the membership, routes messages, keeps the streams alive.
final class PeerTransport {
    private let context: PeerContext
    private let events: PeerEvents
    /// For peer requests other than Raft messages.
    let client: PeerClient
    private var links: [MemberID: PeerLink] = [:]
    private var nextBeat: Scheduled<Void>?
    /// One entry for each link. It is kept when a link is replaced, as when a remote joins.
    private(set) var metrics: [MemberID: PeerMetrics] = [:]

    /// The limit on remotes (see `addRemote`). etcd has no limit.
    private static let maxRemotes = 64

    init(context: PeerContext, events: PeerEvents) {
        self.context = context
        self.events = events
        client = PeerClient(dialer: context.dialer, eventLoop: context.eventLoop)
    }

    var identity: PeerIdentity { context.identity }
    var dialer: PeerDialer { context.dialer }

    /// Starts the periodic link heartbeats and probes.
    func start() {
        nextBeat = context.eventLoop.assumeIsolated().scheduleTask(
            in: PeerContext.heartbeatInterval
        ) {
            for link in self.links.values {
                link.beat()
                link.probe(with: self.client)
            }
            self.start()
        }
    }

    func stop() {
        nextBeat?.cancel()
        for link in links.values { link.stop() }
        links = [:]
    }

    /// Updates the links to match the membership. A remote is kept until it becomes a member or is
    /// removed.
    func update(_ membership: Membership) {
        let members = membership.members.filter { $0.id != identity.memberID }
        for (id, link) in links {
            let isMember = members.contains { $0.id == id && $0.peerURLs == link.addresses.urls }
            let stays = link.isRemote ? !members.contains { $0.id == id } : isMember
            if !stays || membership.isRemoved(id) {
                link.stop()
                links[id] = nil
            }
        }
        for member in members where links[member.id] == nil {
            add(member.id, member.peerURLs, isRemote: false)
        }
        metrics = metrics.filter { links[$0.key] != nil }
    }

    /// Records the URLs of a peer that is not in the local membership, so that it can be replied
    /// to: a member that joined while this one was down, or whose addition is not applied here yet.
    func addRemote(_ id: MemberID, urls: [String]) {
        let remotes = links.values.count { $0.isRemote }
        guard links[id] == nil, id != identity.memberID, remotes < Self.maxRemotes else { return }
        add(id, urls, isRemote: true)
    }

    private func add(_ id: MemberID, _ urls: [String], isRemote: Bool) {
        let link = PeerLink(
            id: id,
            addresses: PeerAddresses(urls: urls),
            isRemote: isRemote,
            context: context,
            events: events,
            metrics: metrics[id] ?? PeerMetrics()
        )
        links[id] = link
        metrics[id] = link.metrics
        link.start()
    }

    func send(_ messages: [Message]) {
        var touched: [PeerLink] = []
        for message in messages {
            guard let link = links[MemberID(rawValue: message.to.rawValue)] else { continue }
            link.send(message)
            if !touched.contains(where: { $0 === link }) { touched.append(link) }
        }
        for link in touched { link.flush() }
    }

    /// The link to a member; nil for unknown peers and remotes.
    func link(to id: MemberID) -> PeerLink? {
        links[id].flatMap { $0.isRemote ? nil : $0 }
    }

    /// The members with an open stream to this one.
    var connected: [MemberID] {
        links.values.filter(\.isConnected).map(\.id).sorted()
    }

    /// Asks a member's `/version`; nil when it does not answer.
    func askVersion(of id: MemberID, _ done: @escaping (ServerVersion?) -> Void) {
        guard let url = links[id]?.addresses.current else { return done(nil) }
        client.ask(PeerRequest(path: "/version"), at: url) {
            guard case .success(let answer) = $0, answer.status == .ok else { return done(nil) }
            done(VersionDocument.serverVersion(in: answer.body))
        }
    }
}
