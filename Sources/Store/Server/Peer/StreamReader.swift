import EtcdProto
import GRPC
import Logging
import NIOCore
import NIOHTTP1
import Raft

/// Reads one stream from a peer, and redials for as long as the peer is a member.
final class StreamReader {
    let kind: StreamKind
    private let peer: MemberID
    private let addresses: PeerAddresses
    private let context: PeerContext
    private var channel: (any Channel)?
    private var isDialling = false
    private var isStopped = false
    private var failures = 0
    private var nextDial: Scheduled<Void>?
    private(set) var isOpen = false {
        didSet { if isOpen != oldValue { onChange() } }
    }
    private let onChange: () -> Void
    private let onRefused: () -> Void
    /// The pauses before the next dials, in milliseconds, until the backoff applies.
    private var quickPauses: ArraySlice<Int> = []
    private var openedAt = NIODeadline.now()
    private var lastRead = NIODeadline.now()
    /// The last failure logged, so that an unreachable peer is logged only once.
    private var lastReason = ""

    init(
        _ kind: StreamKind,
        peer: MemberID,
        addresses: PeerAddresses,
        context: PeerContext,
        onChange: @escaping () -> Void,
        onRefused: @escaping () -> Void
    ) {
        self.onChange = onChange
        self.onRefused = onRefused
        self.kind = kind
        self.peer = peer
        self.addresses = addresses
        self.context = context
    }

    func dial() {
        guard !isStopped, !isDialling, channel == nil, let url = addresses.current else { return }
        nextDial?.cancel()
        nextDial = nil
        isDialling = true
        let reader = NIOLoopBound(self, eventLoop: context.eventLoop)
        let connected = context.dialer.connect(to: url, on: context.eventLoop) { _ in
            StreamReaderHandler(reader.value, at: url)
        }
        connected.assumeIsolated()
            .whenComplete { result in
                self.isDialling = false
                switch result {
                case .success(let channel):
                    if self.isStopped {
                        channel.close(promise: nil)
                    } else {
                        self.channel = channel
                    }
                case .failure(let error):
                    self.addresses.failed(url)
                    self.retry(because: advisedMessage(of: error))
                    if isConnectionRefused(error), !self.isStopped { self.onRefused() }
                }
            }
    }

    /// Dials immediately, skipping the backoff.
    func dialNow() {
        failures = 0
        dial()
    }

    func stop() {
        isStopped = true
        nextDial?.cancel()
        channel?.close(promise: nil)
        channel = nil
    }

    /// Closes the stream if nothing, not even a heartbeat, has arrived within etcd's read timeout.
    func checkSilence() {
        guard let channel, NIODeadline.now() - lastRead > PeerContext.readTimeout else { return }
        channel.close(promise: nil)
    }

    func request(at url: ListenURL) -> HTTPRequestHead {
        var headers = context.identity.headers(to: peer)
        headers.add(name: "Host", value: url.authority)
        return HTTPRequestHead(
            version: .http1_1,
            method: .GET,
            uri: "\(kind.path)/\(context.identity.memberID)",
            headers: headers
        )
    }

    var decoder: StreamDecoder {
        StreamDecoder(kind, local: context.identity.memberID, remote: peer)
    }

    func opened() {
        isOpen = true
        openedAt = .now()
        failures = 0
        lastReason = ""
        lastRead = .now()
        context.log("established stream with remote peer", peer: peer, ["stream": "\(kind)"])
    }

    func received(_ message: Message) {
        guard !message.isLinkHeartbeat else { return }
        guard MessageFilter.accepts(message, local: context.identity.memberID) else {
            context.log("dropped invalid Raft message from remote peer", peer: peer)
            return
        }
        context.receive(message)
    }

    func read() {
        lastRead = .now()
    }

    /// Handles status 410, by which the peer reports that this member was removed.
    func removed() {
        isStopped = true
        context.onRemoved(peer)
    }

    /// The next dial uses another URL of the peer, if it has one.
    func handshakeFailed(at url: ListenURL) {
        addresses.failed(url)
    }

    func closed(because reason: String) {
        // Find out whether the peer is gone. A dying process closes its sockets one by one, and
        // its listener may be the last. A peer that closes every stream at once gets the backoff.
        if isOpen, .now() - openedAt > .milliseconds(100) { quickPauses = [2, 5, 10, 20, 40] }
        channel = nil
        isOpen = false
        retry(because: reason)
    }

    /// Redials with a backoff from etcd's 100 ms up to one second.
    private func retry(because reason: String) {
        guard !isStopped else { return }
        if reason != lastReason {
            lastReason = reason
            context.log(
                "no stream with remote peer; reconnecting",
                peer: peer,
                ["stream": "\(kind)", "reason": "\(reason)"]
            )
        }
        let pause = quickPauses.popFirst() ?? min(100 << min(failures / 4, 4), 1_000)
        failures += 1
        nextDial = context.eventLoop.assumeIsolated().scheduleTask(
            in: .milliseconds(Int64(pause))
        ) {
            self.dial()
        }
    }
}
