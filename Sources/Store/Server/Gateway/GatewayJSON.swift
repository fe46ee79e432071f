import EtcdProto
import GRPC
import NIOCore
import SwiftProtobuf

/// Translates between the gateway's JSON and binary messages.
enum GatewayJSON {
    /// Bounds the time that one body of tiny requests takes on the event loop.
    private static let maxRequests = 10_000

    static let options: JSONEncodingOptions = {
        var options = JSONEncodingOptions()
        options.preserveProtoFieldNames = true
        return options
    }()

    /// The encoded requests of a body. An empty body is an empty request, or none on a stream.
    static func requests(
        in body: ByteBuffer,
        for route: GatewayRoute,
        _ dialect: GatewayDialect
    ) throws(GRPCStatus) -> [ByteBuffer] {
        let maxDepth = BinaryDecodingOptions.clientRequest.messageDepthLimit
        var decoder = GatewayDecoder([UInt8](buffer: body), dialect, maxDepth: maxDepth)
        let type = route.request.protoMessageName
        let isStream = route.kind == .bidirectional
        var requests: [ByteBuffer] = []
        do {
            // etcd ignores what follows a single request.
            guard isStream else { return [ByteBuffer(bytes: try decoder.next(type) ?? [])] }
            while requests.count <= maxRequests, let request = try decoder.next(type) {
                requests.append(ByteBuffer(bytes: request))
            }
        } catch {
            guard isStream else { throw GRPCStatus(.invalidArgument, error.reason) }
            // An invalid request ends a stream's input. Only `v1` reports it, if it is the first.
            if requests.isEmpty, dialect == .v1 { throw GRPCStatus(.unknown, error.reason) }
        }
        guard requests.count <= maxRequests else {
            let text = "more than \(maxRequests) requests in one body; split it"
            throw GRPCStatus(.resourceExhausted, text)
        }
        return requests
    }

    static func response(_ message: ByteBuffer, for route: GatewayRoute) -> Result<
        [UInt8], GRPCStatus
    > {
        if route.response == RangeResponse.self {
            if let json = RangeJSON.encode(message) { return .success(json) }
            return .failure(GRPCStatus(.internalError, "cannot encode a malformed range response"))
        }
        do {
            let bytes = [UInt8](buffer: message)
            let decoded = try route.response.init(serializedBytes: bytes, options: .clientRequest)
            let json: [UInt8] = try decoded.jsonUTF8Bytes(options: options)
            return .success(json)
        } catch {
            return .failure(GRPCStatus(.internalError, "cannot encode the response: \(error)"))
        }
    }
}
