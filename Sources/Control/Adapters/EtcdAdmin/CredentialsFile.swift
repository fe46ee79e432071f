import Encoding
package import EtcdClient

/// The user in a credentials file, without stray white space; nil unless the file has exactly one
/// line of the form `NAME:PASSWORD`.
package func etcdUser(inFile bytes: [UInt8]) -> EtcdUser? {
    guard let text = try? decodedText(bytes) else { return nil }
    let lines = text.split(whereSeparator: \.isNewline).filter { !trimmed($0).isEmpty }
    guard lines.count == 1, let exact = EtcdUser(parsing: lines[0]) else { return nil }
    let line = "\(trimmed(exact.name)):\(trimmed(exact.password))"
    guard var user = EtcdUser(parsing: line), user != exact else { return exact }
    user.untrimmedLine = String(lines[0])
    return user
}
