import FoundationEssentials

/// Encodes a value of strings and integers, which cannot fail.
func encodedAsJSON(_ value: some Encodable) -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    guard let data = try? encoder.encode(value) else { fatalError("cannot encode JSON") }
    return Array(data)
}

/// Escapes text for use as the content of an XML element.
func escapedForXML(_ text: String) -> String {
    text.replacing("&", with: "&amp;").replacing("<", with: "&lt;").replacing(">", with: "&gt;")
}
