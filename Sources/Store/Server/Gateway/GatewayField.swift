/// A field of a request message, as its `.proto` file declares it.
package struct GatewayField: Sendable {
    package enum Kind: Sendable {
        case bool, int64, uint64, string, bytes
        /// The names of the values from 0 up.
        case enumeration([String])
        /// The full name of the type.
        case message(String)
    }

    package let number: UInt64
    package let name: String
    package let kind: Kind
    package let isRepeated: Bool
    /// No request has more than one `oneof`.
    package let isInOneof: Bool
    /// The name in camel case, which JSON may use too.
    let jsonName: String

    init(
        _ number: UInt64,
        _ name: String,
        _ kind: Kind,
        repeated: Bool = false,
        oneof: Bool = false
    ) {
        self.number = number
        self.name = name
        self.kind = kind
        isRepeated = repeated
        isInOneof = oneof
        let words = name.split(separator: "_")
        jsonName = words.dropFirst().reduce(String(words[0])) {
            "\($0)\($1.prefix(1).uppercased())\($1.dropFirst())"
        }
    }
}
