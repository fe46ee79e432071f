import EtcdProto
import FoundationEssentials
import NIOCore
import SwiftProtobuf

/// Requests as one line for the log. Values are replaced by their size, and auth requests are only
/// named, because they hold passwords and tokens.
enum RequestText {
    private static let maxBytes = 4_096

    /// Empty for the methods that do not read or write keys, and for a malformed request.
    static func call(_ path: String, _ request: ByteBuffer) -> String {
        let content: String? =
            switch path {
            case "/etcdserverpb.KV/Range": (try? RangeRequest(clientRequest: request)).map(plain)
            case "/etcdserverpb.KV/Put": (try? PutRequest(clientRequest: request)).map(text)
            case "/etcdserverpb.KV/DeleteRange":
                (try? DeleteRangeRequest(clientRequest: request)).map(plain)
            case "/etcdserverpb.KV/Txn": (try? TxnRequest(clientRequest: request)).map { text($0) }
            default: nil
            }
        return shortened(content ?? "")
    }

    static func command(_ entry: [UInt8], named name: String) -> String {
        guard let command = try? InternalRaftRequest(serializedBytes: entry, options: .logEntry)
        else { return name }
        let content =
            switch name {
            case "Put": "put:<\(text(command.put))>"
            case "Txn": "txn:<\(text(command.txn))>"
            case "Range": "range:<\(plain(command.range))>"
            case "DeleteRange": "delete_range:<\(plain(command.deleteRange))>"
            case "Compaction": "compaction:<\(plain(command.compaction))>"
            case "LeaseGrant": "lease_grant:<\(plain(command.leaseGrant))>"
            case "LeaseRevoke": "lease_revoke:<\(plain(command.leaseRevoke))>"
            default: name
            }
        return shortened("header:<\(plain(command.header))> \(content)")
    }

    private static func text(_ put: PutRequest) -> String {
        var redacted = put
        redacted.value = Data()
        return "\(plain(redacted)) value_size:\(put.value.count)"
    }

    private static func text(_ comparison: Compare) -> String {
        guard case .value(let value) = comparison.targetUnion else { return plain(comparison) }
        var redacted = comparison
        redacted.targetUnion = nil
        return "\(plain(redacted)) value_size:\(value.count)"
    }

    private static func text(_ txn: TxnRequest, depth: Int = 0) -> String {
        guard depth < 4 else { return "..." }
        let comparisons = txn.compare.map { "compare:<\(text($0))>" }
        let success = txn.success.map { "success:<\(text($0, depth: depth))>" }
        let failure = txn.failure.map { "failure:<\(text($0, depth: depth))>" }
        return (comparisons + success + failure).joined(separator: " ")
    }

    private static func text(_ operation: RequestOp, depth: Int) -> String {
        switch operation.request {
        case .requestRange(let range): "request_range:<\(plain(range))>"
        case .requestPut(let put): "request_put:<\(text(put))>"
        case .requestDeleteRange(let deletion): "request_delete_range:<\(plain(deletion))>"
        case .requestTxn(let txn): "request_txn:<\(text(txn, depth: depth + 1))>"
        case nil: ""
        }
    }

    /// All known fields of a message without nested messages.
    private static func plain(_ message: some SwiftProtobuf.Message) -> String {
        var options = TextFormatEncodingOptions()
        options.printUnknownFields = false
        let lines = message.textFormatString(options: options).utf8.prefix(maxBytes)
        return String(decoding: lines, as: UTF8.self).split(separator: "\n")
            .map { $0.replacing(": ", with: ":", maxReplacements: 1) }.joined(separator: " ")
    }

    private static func shortened(_ text: String) -> String {
        guard text.utf8.count > maxBytes else { return text }
        return String(decoding: text.utf8.prefix(maxBytes), as: UTF8.self) + "..."
    }
}
