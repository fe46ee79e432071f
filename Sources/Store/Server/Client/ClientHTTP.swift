import GRPC
import NIOCore
import NIOHTTP1
import TLS

/// HTTP/1.1 on the client port: checks the host name, adds CORS headers, and passes each request to
/// the JSON gateway or to the other routes.
final class ClientHTTP {
    typealias Routes = (HTTPRequestHead, @escaping (BufferedHTTPResponse) -> Void) -> Void

    private let settings: HTTPSettings
    private let gateway: Gateway?
    private let identifiesByCertificate: (@escaping (Bool) -> Void) -> Void

    init(
        _ settings: Settings,
        _ configuration: GRPCServerConfiguration,
        _ services: ClientServices,
        eventLoop: any EventLoop
    ) {
        self.settings = settings.http
        gateway =
            settings.http.servesGateway
            ? Gateway(
                configuration,
                announced: settings.announced,
                slots: services.gatewaySlots,
                eventLoop: eventLoop
            ) : nil
        identifiesByCertificate = services.identifiesByCertificate
    }

    /// The last handler of a connection's HTTP pipeline.
    func exchange(on channel: any Channel, otherRoutes: @escaping Routes) -> HTTPExchange {
        // The pipeline passes on one request at a time. An open call keeps itself alive.
        weak var current: GatewayCall?
        return HTTPExchange(
            onHead: { head, _ in self.receive(head, channel) },
            onRequest: { head, body, reply in
                self.check(head, channel) { rejection in
                    if let rejection { return reply(rejection) }
                    guard channel.isActive else { return }
                    // A finished response lets the next pipelined request start within `serve`.
                    let call = self.serve(head, body, channel, otherRoutes, reply)
                    if let call { current = call }
                }
            },
            onClosed: { _ in current?.cancel() }
        )
    }

    private func receive(_ head: HTTPRequestHead, _ channel: any Channel)
        -> HTTPExchange.BodyHandling
    {
        guard let gateway, Gateway.routeName(of: head) != nil else {
            return .readBody(limit: ClientPort.maxBodyBytes)
        }
        // curl waits a second for this before it sends a large body.
        if head.headers.first(name: "expect")?.lowercased() == "100-continue" {
            let interim = HTTPResponseHead(version: .http1_1, status: .continue)
            channel.writeAndFlush(HTTPServerResponsePart.head(interim), promise: nil)
        }
        return .readBody(limit: gateway.maxBodyBytes)
    }

    private func serve(
        _ head: HTTPRequestHead,
        _ body: ByteBuffer,
        _ channel: any Channel,
        _ otherRoutes: Routes,
        _ reply: @escaping (BufferedHTTPResponse) -> Void
    ) -> GatewayCall? {
        let cors = corsHeaders(head)
        let send: (BufferedHTTPResponse) -> Void = { answer in
            var answer = answer
            answer.headers.add(contentsOf: cors)
            reply(answer)
        }
        if head.method == .OPTIONS {
            send(BufferedHTTPResponse(.ok))
        } else if let gateway, let name = Gateway.routeName(of: head) {
            let response = GatewayResponse(to: head, on: channel, streamHeaders: cors, send: send)
            return gateway.serve(name, body, response)
        } else {
            otherRoutes(head, send)
        }
        return nil
    }

    /// Calls back with the response that rejects the request, or nil.
    private func check(
        _ head: HTTPRequestHead,
        _ channel: any Channel,
        _ done: @escaping (BufferedHTTPResponse?) -> Void
    ) {
        let commonName = channel.tlsPeerCertificate?.commonName ?? ""
        guard !commonName.isEmpty, gateway != nil, Gateway.routeName(of: head) != nil else {
            return done(hostRejection(of: head, channel))
        }
        let text = """
            CommonName of client sending a request against gateway will be ignored and not used as \
            expected
            """
        identifiesByCertificate { done($0 ? .error(.badRequest, text) : nil) }
    }

    private func hostRejection(of head: HTTPRequestHead, _ channel: any Channel)
        -> BufferedHTTPResponse?
    {
        // The list guards against DNS rebinding, which TLS prevents by itself.
        guard let allowed = settings.allowedHosts, !Self.usesTLS(channel) else { return nil }
        let host = Self.hostName(head.headers.first(name: "host") ?? "")
        guard !allowed.contains(host) else { return nil }
        let text =
            "host \(JSONText.string(host)) is not allowed; add it to --host-whitelist or use TLS"
        return .error(.misdirectedRequest, text)
    }

    private static func usesTLS(_ channel: any Channel) -> Bool {
        (try? channel.pipeline.syncOperations.handler(type: TLSHandler.self)) != nil
    }

    /// A `Host` header without its port, and then without the brackets of an IPv6 address.
    private static func hostName(_ header: String) -> String {
        guard !header.hasSuffix("]"), let colon = header.lastIndex(of: ":") else { return header }
        return String(header[..<colon]).filter { $0 != "[" && $0 != "]" }
    }

    private func corsHeaders(_ head: HTTPRequestHead) -> HTTPHeaders {
        var origin = "*"
        if let allowed = settings.allowedOrigins {
            origin = head.headers.first(name: "origin") ?? ""
            guard allowed.contains(origin) else { return [:] }
        }
        return [
            "Access-Control-Allow-Headers": "accept, content-type, authorization",
            "Access-Control-Allow-Methods": "POST, GET, OPTIONS, PUT, DELETE",
            "Access-Control-Allow-Origin": origin,
        ]
    }
}
