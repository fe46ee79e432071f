import Essentials

package enum JSON {
    private static let userInfo: [CodingUserInfoKey: any Sendable] =
        CodingUserInfoKey(rawValue: "clusters").map { [$0: RecentClusters()] } ?? [:]

    /// Traps on failure: encoding our own types can fail only because of a bug.
    package static func encode(_ value: some Encodable, pretty: Bool) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.userInfo = userInfo
        encoder.outputFormatting =
            pretty
            ? [.sortedKeys, .withoutEscapingSlashes, .prettyPrinted]
            : [.sortedKeys, .withoutEscapingSlashes]
        do {
            return Array(try encoder.encode(value))
        } catch {
            fatalError("\(type(of: value)) cannot be encoded: \(error)")
        }
    }

    /// Adds a field that is already encoded to a compact object that has at least one field.
    package static func adding(
        _ key: String,
        _ value: some Collection<UInt8>,
        to object: [UInt8]
    ) -> [UInt8] {
        var bytes = object
        bytes.removeLast()
        bytes.append(contentsOf: ",\"\(key)\":".utf8)
        bytes.append(contentsOf: value)
        bytes.append(UInt8(ascii: "}"))
        return bytes
    }

    package static func decode<Value: Decodable>(
        _ type: Value.Type,
        from bytes: some Collection<UInt8>
    ) throws -> Value {
        let decoder = JSONDecoder()
        decoder.userInfo = userInfo
        return try decoder.decode(type, from: Data(bytes))
    }
}
