package import SwiftProtobuf

// Limits on message nesting, needed because the decoder is recursive. A nested transaction takes
// two messages per level, and the default --max-txn-ops allows 128 levels.
extension BinaryDecodingOptions {
    package static var clientRequest: BinaryDecodingOptions {
        var options = BinaryDecodingOptions()
        options.messageDepthLimit = 300
        return options
    }

    /// Higher than the limit for clients: every member must be able to apply an entry that any
    /// member accepted, even one that runs another etcd implementation.
    package static var logEntry: BinaryDecodingOptions {
        var options = BinaryDecodingOptions()
        options.messageDepthLimit = 1000
        return options
    }
}
