import EtcdProto
import Keyspace
import Member
import NIOCore
import NIOHTTP1
import SwiftProtobuf

/// `/leases` and `/leases/internal` on the peer port, where followers forward lease requests to the
/// leader. Paths, statuses, messages and bodies match etcd's. Only `RenewalBatches` is our own.
struct LeaseEndpoints {
    static let renewal = "/leases"
    static let inquiry = "/leases/internal"

    let loop: MemberLoop

    static func serves(_ path: some StringProtocol) -> Bool {
        path == RenewalBatches.path || path == renewal || path == inquiry
    }

    func answer(
        _ head: HTTPRequestHead,
        _ path: some StringProtocol,
        _ body: ByteBuffer,
        _ reply: @escaping (BufferedHTTPResponse) -> Void
    ) {
        guard head.method == .POST else {
            return reply(.error(.methodNotAllowed, "Method Not Allowed"))
        }
        if path == RenewalBatches.path {
            renewAll(body, reply)
        } else if path == Self.renewal {
            renew(Array(buffer: body), reply)
        } else {
            inform(Array(buffer: body), reply)
        }
        loop.wake()
    }

    /// Responds after the first turn that decides any of the renewals.
    private func renewAll(_ body: ByteBuffer, _ reply: @escaping (BufferedHTTPResponse) -> Void) {
        guard body.readableBytes > 0, body.readableBytes.isMultiple(of: 8) else {
            return reply(Self.malformed)
        }
        var (ids, results, isScheduled) = (body, ByteBuffer(), false)
        loop.noticeLateness()
        while let id = ids.readInteger(as: Int64.self) {
            loop.member.renewLease(LeaseID(id)) { [loop] renewal in
                switch renewal {
                case .renewed(let ttl): results.writeMultipleIntegers(id, ttl)
                case .notFound: results.writeMultipleIntegers(id, Int64(0))
                case .notPrimary, .failed: break
                }
                guard !exchange(&isScheduled, with: true) else { return }
                loop.eventLoop.assumeIsolated().execute {
                    reply(BufferedHTTPResponse(.ok, body: Array(buffer: results)))
                }
            }
        }
    }

    private func renew(_ body: [UInt8], _ reply: @escaping (BufferedHTTPResponse) -> Void) {
        guard let request = try? LeaseKeepAliveRequest(serializedBytes: body) else {
            return reply(Self.malformed)
        }
        loop.noticeLateness()
        loop.member.renewLease(LeaseID(request.id)) { renewal in
            switch renewal {
            case .renewed(let ttl):
                var response = LeaseKeepAliveResponse()
                response.id = request.id
                response.ttl = ttl
                reply(Self.encoded(response))
            case .notFound: reply(Self.notFound)
            case .notPrimary: reply(.error(.badRequest, "not a primary lessor"))
            case .failed(let error): reply(Self.failure(error, .badRequest))
            }
        }
    }

    private func inform(_ body: [UInt8], _ reply: @escaping (BufferedHTTPResponse) -> Void) {
        guard let request = try? LeasepbLeaseInternalRequest(serializedBytes: body),
            request.hasLeaseTimeToLiveRequest
        else { return reply(Self.malformed) }
        let question = request.leaseTimeToLiveRequest
        loop.noticeLateness()
        loop.member.leaseInfo(LeaseID(question.id), keys: question.keys) { result in
            switch result {
            case .success(let info?):
                var response = LeasepbLeaseInternalResponse()
                response.leaseTimeToLiveResponse = LeaseTimeToLiveResponse(question.id, info)
                response.leaseTimeToLiveResponse.header = ResponseHeader()
                reply(Self.encoded(response))
            case .success(nil): reply(Self.notFound)
            case .failure(.leaderChanged):
                reply(.error(.internalServerError, "not a primary lessor"))
            case .failure(let error): reply(Self.failure(error, .internalServerError))
            }
        }
    }

    private static let malformed = BufferedHTTPResponse.error(
        .badRequest,
        "error unmarshalling request"
    )
    private static let notFound = BufferedHTTPResponse.error(.notFound, "lease not found")

    private static func failure(_ error: EtcdError, _ status: HTTPResponseStatus)
        -> BufferedHTTPResponse
    {
        guard error == .timeoutWaitAppliedIndex else { return .error(status, error.message) }
        let text = "waiting for node to catch up its applied index has timed out"
        return .error(.requestTimeout, text)
    }

    private static func encoded(_ message: some SwiftProtobuf.Message) -> BufferedHTTPResponse {
        do {
            let body: [UInt8] = try message.serializedBytes()
            return BufferedHTTPResponse(.ok, ["Content-Type": "application/protobuf"], body: body)
        } catch {
            return .error(.internalServerError, "\(error)")
        }
    }
}
