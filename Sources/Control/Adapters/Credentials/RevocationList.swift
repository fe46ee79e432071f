/// The serial numbers that members refuse on their client ports.
///
/// The operator delivers them as text, which every agent can store. The process that starts a
/// member converts them to the file of `--client-crl-file`.
package struct RevocationList: Hashable, Sendable {
    /// The name of the text among a member's certificate files.
    package static let fileName = "revoked-serials"

    /// In hex, sorted.
    package let serialNumbers: [String]

    package init(serialNumbers: [String]) {
        self.serialNumbers = serialNumbers.sorted()
    }

    package init(text: String) {
        self.init(serialNumbers: text.split(separator: "\n").map { String($0) })
    }

    package var file: CertificateFile {
        CertificateFile(name: Self.fileName, content: serialNumbers.map { $0 + "\n" }.joined())
    }

    /// An X.509 v2 CRL in DER, the only format that etcd 3.6 and later read. Damaged serial numbers
    /// are left out, because etcd refuses every client if it cannot parse the list.
    ///
    /// Both engines read only the serial numbers. So the issuer, the dates and the signature are
    /// placeholders, and the list works through CA rotations and after the loss of a CA's key.
    package var der: [UInt8] {
        let ecdsaWithSHA256: [UInt8] = [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x04, 0x03, 0x02]
        let algorithm: [UInt8] = encode(.sequence, encode(.objectID, ecdsaWithSHA256))
        let time: [UInt8] = encode(.utcTime, Array("700101000000Z".utf8))
        var commonName: [UInt8] = encode(.objectID, [0x55, 0x04, 0x03])
        commonName += encode(.utf8String, Array("etcd-operator".utf8))
        var entries: [UInt8] = []
        for serial in serialNumbers {
            guard let number = integerBytes(hex: serial) else { continue }
            entries += encode(.sequence, encode(.integer, number) + time)
        }
        var body: [UInt8] = encode(.integer, [1])
        body += algorithm
        body += encode(.sequence, encode(.set, encode(.sequence, commonName)))
        body += time
        if !entries.isEmpty { body += encode(.sequence, entries) }
        var list: [UInt8] = encode(.sequence, body)
        list += algorithm
        list += encode(.bitString, [0, 0])
        return encode(.sequence, list)
    }

    private enum Tag: UInt8 {
        case integer = 0x02
        case bitString = 0x03
        case objectID = 0x06
        case utf8String = 0x0C
        case utcTime = 0x17
        case sequence = 0x30
        case set = 0x31
    }

    private func encode(_ tag: Tag, _ content: [UInt8]) -> [UInt8] {
        var header: [UInt8] = [tag.rawValue]
        if content.count < 0x80 {
            header.append(UInt8(content.count))
        } else {
            let width: Int = (Int.bitWidth - content.count.leadingZeroBitCount + 7) / 8
            header.append(0x80 | UInt8(width))
            for index in (0..<width).reversed() {
                header.append(UInt8(truncatingIfNeeded: content.count >> (8 * index)))
            }
        }
        return header + content
    }

    /// The shortest two's complement form; nil unless the text is a positive number in whole bytes.
    private func integerBytes(hex: String) -> [UInt8]? {
        let digits: [Int] = hex.compactMap { $0.hexDigitValue }
        guard digits.count == hex.utf8.count, digits.count % 2 == 0 else { return nil }
        var bytes: [UInt8] = []
        for index in stride(from: 0, to: digits.count, by: 2) {
            let byte = UInt8(digits[index] * 16 + digits[index + 1])
            if byte != 0 || !bytes.isEmpty { bytes.append(byte) }
        }
        guard let first = bytes.first else { return nil }
        if first >= 0x80 { bytes.insert(0, at: 0) }
        return bytes
    }
}
