import Encoding

extension [UInt8] {
    mutating func appendField(_ number: UInt8, message: some WireCodable) {
        appendFieldHeader(number, length: message.encodedSize)
        message.encode(into: &self)
    }
}
