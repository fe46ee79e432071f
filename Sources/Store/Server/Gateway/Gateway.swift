import GRPC
import Member
import NIOCore
import NIOHTTP1
import TLS

/// etcd's JSON gateway: serves HTTP requests by calling the gRPC methods in process.
final class Gateway {
    /// Leaves room for Base64 and field names; the encoded request has gRPC's limit.
    let maxBodyBytes: Int
    let client: LocalClient
    let dialect: GatewayDialect

    private let slots: GatewaySlots
    private let eventLoop: any EventLoop
    private var waiting: [GatewayCall] = []

    init(
        _ configuration: GRPCServerConfiguration,
        announced: AnnouncedVersion,
        slots: GatewaySlots,
        eventLoop: any EventLoop
    ) {
        dialect = announced.client.minor >= 6 ? .v2 : .v1
        maxBodyBytes = 2 * configuration.maxReceiveMessageSize
        client = LocalClient(configuration, eventLoop: eventLoop)
        self.slots = slots
        self.eventLoop = eventLoop
    }

    /// The path after `/v3/` or `/v3beta/`; nil if the request is not for the gateway.
    static func routeName(of head: HTTPRequestHead) -> String? {
        let path = head.uri.prefix(while: { $0 != "?" })
        for prefix in ["/v3/", "/v3beta/"] where path.hasPrefix(prefix) {
            return String(path.dropFirst(prefix.count))
        }
        return nil
    }

    /// Returns the call to cancel if the connection closes; nil if the request was rejected.
    func serve(_ name: String, _ body: ByteBuffer, _ response: GatewayResponse) -> GatewayCall? {
        guard let route = GatewayRoute.named(name) else {
            response.send(dialect.notFound)
            return nil
        }
        let override = Self.methodOverride(response.request.headers)
        guard response.request.method == .POST, override == nil || override == "POST" else {
            response.send(dialect.methodNotAllowed)
            return nil
        }
        do throws(GRPCStatus) {
            guard override == nil else {
                // etcd would consume the body as a form, and not read it as JSON.
                throw GRPCStatus(.invalidArgument, "X-HTTP-Method-Override is not supported")
            }
            var origin = try Self.origin(response.request.headers)
            origin.remoteAddress = response.channel.remoteAddress?.unmapped
            let requests = try GatewayJSON.requests(in: body, for: route, dialect)
            let call = GatewayCall(route, requests, origin, response, self)
            waiting.append(call)
            startWaitingCalls()
            return call
        } catch {
            response.send(dialect.answer(error))
            return nil
        }
    }

    /// A call has ended, or was canceled before it started.
    func remove(_ call: GatewayCall, hadSlot: Bool) {
        if hadSlot { slots.release() } else { waiting.removeAll { $0 === call } }
    }

    func startWaitingCalls() {
        while !waiting.isEmpty, slots.take(for: NIOLoopBound(self, eventLoop: eventLoop)) {
            waiting.removeFirst().start()
        }
    }

    /// The method that a form asks for instead of POST.
    private static func methodOverride(_ headers: HTTPHeaders) -> String? {
        guard let method = headers.first(name: "x-http-method-override"), !method.isEmpty,
            headers.first(name: "content-type") == "application/x-www-form-urlencoded"
        else { return nil }
        return method.uppercased()
    }

    /// The client's certificate is left out: as in etcd, only a token identifies a user here.
    private static func origin(_ headers: HTTPHeaders) throws(GRPCStatus) -> CallOrigin {
        var origin = CallOrigin()
        origin.metadata.add("grpcgateway-accept", headers.first(name: "accept") ?? "*/*")
        let prefix = "grpc-metadata-"
        for (field, value) in headers {
            let name = field.lowercased()
            if name == "authorization" {
                origin.metadata.add(name, value)
            } else if name.hasPrefix(prefix) {
                if name.hasSuffix("-bin"), Base64.decode(value) == nil {
                    throw GRPCStatus(.invalidArgument, "invalid binary header \(field)")
                }
                origin.metadata.add(String(name.dropFirst(prefix.count)), value)
            }
        }
        if let text = headers.first(name: "grpc-timeout"), !text.isEmpty {
            guard let timeout = GRPCTimeout.parse(text: text) else {
                throw GRPCStatus(.invalidArgument, "invalid grpc-timeout: \(text)")
            }
            origin.deadline = NIODeadline.now() + timeout
        }
        return origin
    }
}
