import DiskIO
import EtcdProto
import Logging
import Member
import NIOCore
import NIOHTTP1
import Raft

/// The HTTP endpoints of the peer port.
final class PeerEndpoints {
    private let loop: MemberLoop
    private let announced: AnnouncedVersion
    private let questions: PeerAdminEndpoints
    private let leases: LeaseEndpoints
    private let logins: LoginSharing

    init(loop: MemberLoop, announced: AnnouncedVersion, auth: Authenticator) {
        self.loop = loop
        leases = LeaseEndpoints(loop: loop)
        self.announced = announced
        questions = PeerAdminEndpoints(loop: loop, auth: auth)
        logins = auth.sharing
    }

    /// The size limit for a message sent by `POST /raft`, which any client can call.
    private static let messageBytes = 64 << 20
    private static let smallBodyBytes = 64 << 10

    private var identity: PeerIdentity { loop.transport.identity }
    private var membership: Membership { loop.member.membership }

    func exchange() -> HTTPExchange {
        var stream: (writer: StreamWriter, peer: MemberID)?
        return HTTPExchange(
            onHead: { head, channel in
                self.noteCapabilities(of: head)
                if head.uri.hasPrefix("/raft/stream/") {
                    stream = self.openStream(head, channel)
                    return .takenOver
                }
                if head.uri.hasPrefix("/raft/snapshot") || head.uri == StreamedSnapshot.path {
                    return self.takeSnapshot(head)
                }
                guard Self.path(of: head) == "/raft" else {
                    return .readBody(limit: Self.smallBodyBytes)
                }
                return self.rejectionResponse(to: head).map { .answer($0) }
                    ?? .readBody(limit: Self.messageBytes)
            },
            onRequest: { head, body, reply in
                let path = Self.path(of: head)
                if PeerAdminEndpoints.serves(path) {
                    return self.questions.answer(head, path, body, reply)
                }
                if LeaseEndpoints.serves(path) {
                    return self.leases.answer(head, path, body, reply)
                }
                if path == LoginSharing.path { return self.logins.answer(head, reply) }
                reply(self.answer(head, body))
            },
            onClosed: { _ in
                if let stream { self.loop.transport.link(to: stream.peer)?.detach(stream.writer) }
            }
        )
    }

    /// A joining member opens no stream before it has a snapshot, so every Raft request counts.
    private func noteCapabilities(of head: HTTPRequestHead) {
        guard head.uri.hasPrefix("/raft"), let sender = head.headers.first(name: "X-Server-From"),
            let peer = MemberID(hex: sender), let link = loop.transport.link(to: peer),
            identity.incompatibility(of: head.headers) == nil
        else { return }
        logins.note(head.headers, from: peer)
        link.acceptsStreamedSnapshots = head.headers.contains(name: StreamedSnapshot.supportHeader)
        link.acceptsRenewalBatches = head.headers.contains(name: RenewalBatches.supportHeader)
    }

    // MARK: Streams

    private func openStream(
        _ head: HTTPRequestHead,
        _ channel: any Channel
    ) -> (StreamWriter, MemberID)? {
        let verdict = StreamHandshake.judge(
            head,
            identity: identity,
            isRemoved: membership.isRemoved,
            isMember: { self.loop.transport.link(to: $0) != nil }
        )
        switch verdict {
        case .open(let kind, let peer):
            let response = HTTPResponseHead(
                version: .http1_1,
                status: .ok,
                headers: identity.answerHeaders
            )
            channel.writeAndFlush(HTTPServerResponsePart.head(response), promise: nil)
            // A failed write has closed the connection, which removes its handlers.
            let handlers = channel.pipeline.syncOperations
            guard let encoder = try? handlers.context(handlerType: HTTPResponseEncoder.self) else {
                return nil
            }
            let writer = StreamWriter(kind, below: encoder)
            loop.transport.link(to: peer)?.attach(writer)
            return (writer, peer)
        case .refuse(let status, let body):
            refuse(channel, HTTPResponseStatus(statusCode: status), body)
        case .stranger(let peer, let urls):
            if !urls.isEmpty { loop.transport.addRemote(peer, urls: urls) }
            refuse(channel, .notFound, "error sender not found")
        }
        return nil
    }

    private func refuse(_ channel: any Channel, _ status: HTTPResponseStatus, _ body: String) {
        let answer = BufferedHTTPResponse.error(status, body, identity.answerHeaders)
        var head = HTTPResponseHead(version: .http1_1, status: status, headers: answer.headers)
        head.headers.add(name: "Content-Length", value: "\(answer.body.count)")
        head.headers.add(name: "Connection", value: "close")
        channel.write(HTTPServerResponsePart.head(head), promise: nil)
        let bytes = IOData.byteBuffer(ByteBuffer(bytes: answer.body))
        channel.write(HTTPServerResponsePart.body(bytes), promise: nil)
        channel.writeAndFlush(HTTPServerResponsePart.end(nil)).assumeIsolated().whenComplete { _ in
            channel.close(promise: nil)
        }
    }

    // MARK: Single requests

    private func answer(_ head: HTTPRequestHead, _ body: ByteBuffer) -> BufferedHTTPResponse {
        let path = Self.path(of: head)
        if path == "/raft" { return receive(head, body) }
        guard head.method == .GET else { return .methodNotAllowed("GET") }
        switch path {
        case "/raft/probing", "/raft/probing/":
            let now = WallClock.text(milliseconds: WallClock.milliseconds())
            return .json("{\"OK\":true,\"Now\":\"\(now)\"}\n")
        case "/members":
            let list = String(decoding: MemberInfo.json(list: membership.members), as: UTF8.self)
            return .json(list + "\n", ["X-Etcd-Cluster-ID": identity.clusterID.description])
        case "/version":
            // The version advertised to peers may differ from the one advertised to clients.
            let headers: HTTPHeaders = ["X-Server-Version": announced.peer.description]
            return .json(VersionDocument.text(announced, loop.member), headers)
        default:
            return .notFound
        }
    }

    private static func path(of head: HTTPRequestHead) -> Substring {
        head.uri.prefix { $0 != "?" }
    }

    /// The response that rejects a message before its body is read, or nil to accept it.
    private func rejectionResponse(to head: HTTPRequestHead) -> BufferedHTTPResponse? {
        guard head.method == .POST else { return .methodNotAllowed("POST") }
        return identity.incompatibility(of: head.headers).map { problem in
            .error(.preconditionFailed, problem, identity.answerHeaders)
        }
    }

    /// One message by `POST /raft`; 204 once Raft has it.
    private func receive(_ head: HTTPRequestHead, _ body: ByteBuffer) -> BufferedHTTPResponse {
        let headers = identity.answerHeaders
        let sender = head.headers.first(name: "X-Server-From").flatMap { MemberID(hex: $0) }
        let urls = StreamHandshake.urls(of: head.headers)
        if let sender, !urls.isEmpty, !membership.isRemoved(sender) {
            loop.transport.addRemote(sender, urls: urls)
        }
        do throws(WireError) {
            let message = try Message(decoding: Array(body.readableBytesView)[...])
            if membership.isRemoved(MemberID(rawValue: message.from.rawValue)) {
                let text = "cannot process message from removed member"
                var headers = headers
                headers.add(name: "Content-Type", value: "application/json")
                let json = "{\"message\":\"\(text)\"}"
                return BufferedHTTPResponse(.forbidden, headers, body: Array(json.utf8))
            }
            guard MessageFilter.accepts(message, local: identity.memberID) else {
                return .error(.badRequest, "invalid raft message for this member", headers)
            }
            loop.receive(message)
            return BufferedHTTPResponse(.noContent, headers)
        } catch {
            return .error(.badRequest, "error unmarshalling raft message", headers)
        }
    }

    /// Accepts one snapshot at a time, since each is as large as the keyspace.
    private func takeSnapshot(_ head: HTTPRequestHead) -> HTTPExchange.BodyHandling {
        if let rejectionResponse = rejectionResponse(to: head) { return .answer(rejectionResponse) }
        let headers = identity.answerHeaders
        let sender = head.headers.first(name: "X-Server-From").flatMap { MemberID(hex: $0) }
        if let sender, membership.isRemoved(sender) {
            return .answer(
                .error(.forbidden, "cannot process message from removed member", headers)
            )
        }
        let urls = StreamHandshake.urls(of: head.headers)
        if let sender, !urls.isEmpty { loop.transport.addRemote(sender, urls: urls) }
        do throws(DiskError) {
            let receiver = try loop.receiveSnapshot { () throws(DiskError) in try sink(for: head) }
            guard let receiver else {
                let text = "another snapshot is being received"
                return .answer(.error(.internalServerError, text, headers))
            }
            return .stream(to: receiver)
        } catch {
            loop.logger.warning("refused database snapshot", metadata: ["why": "\(error)"])
            return .answer(.error(.internalServerError, "\(error)", headers))
        }
    }

    private func sink(for head: HTTPRequestHead) throws(DiskError) -> any SnapshotSink {
        guard head.uri == StreamedSnapshot.path else {
            return try SpooledSnapshot(in: loop.spool, for: loop.replica.store)
        }
        let size = head.headers.first(name: StreamedSnapshot.sizeHeader).flatMap { Int64($0) }
        try loop.spool.checkSpace(for: size ?? 0)
        return StreamedSnapshot(for: loop.replica.store)
    }
}
