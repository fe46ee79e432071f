import EtcdProto
import GRPC
import Keyspace
import Member
import NIOCore
import Raft
import SwiftProtobuf

/// Shared handling of unary calls: decoding, authentication, conversion of errors to gRPC
/// statuses, headers and encoding.
final class ServiceCalls {
    let loop: MemberLoop
    let leaderLoss: LeaderLossMonitor
    let auth: Authenticator
    let largeResponses: LargeResponses

    /// Sends a call's result. Call it once.
    typealias Reply<Response> = (Result<Response, EtcdError>) -> Void

    init(loop: MemberLoop, auth: Authenticator, responseBytes: Int) {
        self.loop = loop
        self.auth = auth
        leaderLoss = LeaderLossMonitor(loop)
        largeResponses = LargeResponses(limit: responseBytes, eventLoop: loop.eventLoop)
    }

    var member: Member { loop.member }

    func unary<Request: SwiftProtobuf.Message, Response: SwiftProtobuf.Message>(
        requiring requirement: Authenticator.Requirement = .nothing,
        _ body: @escaping (Request, @escaping Reply<Response>) -> Void
    ) -> GRPCMethod {
        unary(requiring: requirement) { request, _, reply in
            body(request, reply)
        }
    }

    /// A unary method whose body also gets the call, to identify its user or check for
    /// cancellation.
    func unary<Request: SwiftProtobuf.Message, Response: SwiftProtobuf.Message>(
        requiring requirement: Authenticator.Requirement = .nothing,
        _ body: @escaping (Request, ServerCall, @escaping Reply<Response>) -> Void
    ) -> GRPCMethod {
        .unary { call in
            let request: Request
            do {
                request = try Request(clientRequest: call.request)
            } catch {
                return call.fail(Self.status(malformed: error))
            }
            guard self.auth.isEnabled else {
                body(request, call, { result in self.finish(call, result) })
                return self.loop.wake()
            }
            self.authorize(call, requirement) { denial in
                if let denial { return call.fail(self.announcedStatus(denial)) }
                body(request, call, { result in self.finish(call, result) })
                self.loop.wake()
            }
        }
    }

    /// A method whose request goes into the log as the client has encoded it. `body` gets the
    /// request, and its entry or the reason why the caller cannot propose one.
    func unary(
        _ kind: KeyRequest.Kind,
        _ body: @escaping (KeyRequest, Result<LogRequest, EtcdError>, UnaryCall) -> Void
    ) -> GRPCMethod {
        .unary { call in
            self.authorize(call, .nothing) { denial in
                if let denial { return self.fail(call, denial) }
                let bytes = call.request
                let identity = Result { () throws(EtcdError) in try self.auth.identify(call) }
                let entry: LogRequest
                do {
                    entry = try LogRequest(
                        kind,
                        clientRequest: bytes.readableBytesUInt8Span,
                        id: self.member.nextRequestID(),
                        identity: (try? identity.get()) ?? .anonymous
                    )
                } catch {
                    return call.fail(Self.status(malformed: error))
                }
                guard case .keys(let request) = entry.content else {
                    fatalError("the entry of a request about keys holds another")
                }
                body(request, identity.map { _ in entry }, call)
                self.loop.wake()
            }
        }
    }

    /// Waits until the call's token can be validated, then calls back with the reason to reject the
    /// call, or nil. Does not call back for a canceled call.
    func authorize(
        _ call: ServerCall,
        _ requirement: Authenticator.Requirement,
        _ done: @escaping (EtcdError?) -> Void
    ) {
        auth.awaitToken(call.authToken) { failure in
            guard !call.isOver else { return }
            done(failure ?? self.auth.denial(of: call, requirement))
        }
    }

    /// Proposes a command as the calling user. `answer` extracts the matching response.
    func propose<Response>(
        _ command: consuming InternalRaftRequest,
        for call: ServerCall,
        _ reply: @escaping Reply<Response>,
        _ answer: @escaping (ApplyResponse) -> Response?
    ) {
        var command = command
        do throws(EtcdError) {
            let identity = try auth.identify(call)
            if identity != .anonymous { command.identity = identity }
        } catch {
            return reply(.failure(error))
        }
        member.propose(consume command, author: author(of: call)) { result in
            switch result {
            case .success(let applied):
                guard let response = answer(applied) else {
                    fatalError("response type does not match the request type")
                }
                reply(.success(response))
            case .failure(let error): reply(.failure(error))
            }
        }
    }

    /// Proposes a put, a deletion or a transaction, and responds.
    func propose(_ entry: LogRequest, for call: UnaryCall) {
        member.propose(entry, author: author(of: call)) { result in
            switch result {
            case .success(let applied): self.respond(to: call, with: applied)
            case .failure(let error): self.fail(call, error)
            }
        }
    }

    func fail(_ call: UnaryCall, _ error: EtcdError) { call.fail(announcedStatus(error)) }

    private func author(of call: ServerCall) -> WriteAuthor {
        .client(user: auth.name(of: call), address: call.remoteText)
    }

    func finish(
        _ call: UnaryCall,
        _ result: Result<some SwiftProtobuf.Message, EtcdError>
    ) {
        switch result {
        case .success(let response):
            do {
                call.respond(try response.serializedBuffer())
            } catch {
                call.fail(GRPCStatus(.internalError, "grpc: error marshalling response: \(error)"))
            }
        case .failure(let error): fail(call, error)
        }
    }

    /// The status that the announced etcd version sends for an error.
    func announcedStatus(_ error: EtcdError) -> GRPCStatus {
        let isOlder = member.configuration.serverVersion < ServerVersion(major: 3, minor: 6)
        return Self.status(isOlder ? error.before36 : error)
    }

    static func status(_ error: EtcdError) -> GRPCStatus {
        GRPCStatus(code: GRPCCode(rawValue: error.code) ?? .unknown, message: error.message)
    }

    /// With grpc-go's words.
    static func status(malformed error: any Error) -> GRPCStatus {
        GRPCStatus(.internalError, "grpc: error unmarshalling request: \(error)")
    }

    // MARK: Headers

    /// A header without a revision, as the Cluster service sends.
    var bareHeader: ResponseHeader {
        var header = ResponseHeader()
        header.clusterID = member.configuration.clusterID.rawValue
        header.memberID = member.configuration.memberID.rawValue
        header.raftTerm = member.term.rawValue
        return header
    }

    /// With the revision that an operation saw, or the present one.
    func header(revision: Int64 = 0) -> ResponseHeader {
        var header = bareHeader
        header.revision = revision == 0 ? member.keyspace.revision : revision
        return header
    }
}

extension ServerCall {
    /// The client's address and port; empty for a Unix socket.
    var remoteText: String {
        guard let host = remoteAddress?.ipAddress, let port = remoteAddress?.port else { return "" }
        return host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}
