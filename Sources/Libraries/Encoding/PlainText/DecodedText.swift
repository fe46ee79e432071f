/// The text without leading and trailing whitespace.
package func trimmed(_ text: some StringProtocol) -> String {
    var result = String(text.drop { $0.isWhitespace })
    while result.last?.isWhitespace == true { result.removeLast() }
    return result
}

/// The text of a file without its byte order mark. Windows PowerShell writes UTF-16.
package func decodedText(_ bytes: [UInt8]) -> String {
    let isLittleEndian = bytes.starts(with: [0xFF, 0xFE])
    guard isLittleEndian || bytes.starts(with: [0xFE, 0xFF]) else {
        let markSize = bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0
        return String(decoding: bytes.dropFirst(markSize), as: UTF8.self)
    }
    var units: [UInt16] = []
    for index in stride(from: 2, to: bytes.count - 1, by: 2) {
        let unit = (UInt16(bytes[index]) << 8) | UInt16(bytes[index + 1])
        units.append(isLittleEndian ? unit.byteSwapped : unit)
    }
    return String(decoding: units, as: UTF16.self)
}
