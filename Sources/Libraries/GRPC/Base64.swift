import Essentials

/// Base64 as gRPC uses it for values of metadata whose name ends in `-bin` (RFC 4648, section 4):
/// written without padding, read with or without.
package enum Base64 {
    package static func encode(_ bytes: [UInt8]) -> String {
        Data(bytes).base64EncodedString().filter { $0 != "=" }
    }

    /// Nil if the text is not Base64.
    package static func decode(_ text: String) -> [UInt8]? {
        // Foundation requires padding, but does not reject every excess of it.
        let digits = String(text.prefix(while: { $0 != "=" }))
        let missing = (4 - digits.utf8.count % 4) % 4
        let padded = digits + String(repeating: "=", count: missing)
        guard missing < 3, text == digits || text == padded else { return nil }
        guard let data = Data(base64Encoded: padded) else { return nil }
        return [UInt8](data)
    }
}
