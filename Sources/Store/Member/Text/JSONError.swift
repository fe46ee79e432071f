import FoundationEssentials

/// Malformed or unexpected JSON.
package struct JSONError: Error, Hashable, Sendable, CustomStringConvertible {
    let reason: String

    package var description: String { "bad JSON: \(reason)" }
}

/// Reads a key such as `auto_leave` into the property `autoLeave`.
func decodeJSON<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws(JSONError)
    -> Value
{
    let decoder = JSONDecoder()
    decoder.keyDecodingStrategy = .convertFromSnakeCase
    do {
        return try decoder.decode(type, from: Data(bytes))
    } catch {
        throw JSONError(reason: "\(error)")
    }
}
