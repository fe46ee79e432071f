import Encoding

package enum KeyText {
    /// A key as text from which its bytes can be recovered. Printable UTF-8 stays, a backslash is
    /// doubled, and any other byte is written as `\xNN`.
    package static func escaped(_ key: [UInt8]) -> String {
        if key.allSatisfy({ (0x20..<0x7F).contains($0) && $0 != UInt8(ascii: "\\") }) {
            return String(decoding: key, as: UTF8.self)
        }
        var text = ""
        var rest = key[...]
        while let first = rest.first {
            let bytes = rest.prefix(max(1, (~first).leadingZeroBitCount))
            if let scalar = String(validating: bytes, as: UTF8.self)?.unicodeScalars.first,
                isPrintable(scalar)
            {
                text += scalar == "\\" ? "\\\\" : String(scalar)
                rest = rest.dropFirst(bytes.count)
            } else {
                text += "\\x" + hexadecimal([first])
                rest = rest.dropFirst()
            }
        }
        return text
    }

    private static func isPrintable(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator, .unassigned: false
        default: true
        }
    }
}
