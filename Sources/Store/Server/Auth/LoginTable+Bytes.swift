import Cryptography
import Member
import NIOCore

/// The encoding between peers and on disk: big-endian numbers, strings after their lengths, and a
/// SHA-256 of it all.
extension LoginTable {
    static let maxBytes = 16 << 20
    private static let version: UInt8 = 1

    /// - Parameter time: In milliseconds since 1970.
    func bytes(at time: Int64) -> [UInt8] {
        var buffer = ByteBuffer()
        buffer.writeInteger(Self.version)
        buffer.writeInteger(time)
        for number in [clusterID, authRevision, appliedIndex] { buffer.writeInteger(number) }
        for login in logins {
            for text in [login.digest, login.user] {
                buffer.writeInteger(UInt32(text.utf8.count))
                buffer.writeString(text)
            }
            buffer.writeInteger(login.index)
            buffer.writeInteger(Int64(login.millisecondsLeft))
        }
        let content = Array(buffer.readableBytesView)
        return content + SHA256.hash(data: content)
    }

    /// Nil if the bytes are damaged or of another version.
    static func decode(_ bytes: [UInt8]) -> (table: LoginTable, time: Int64)? {
        let content = Array(bytes.dropLast(SHA256.byteCount))
        var buffer = ByteBuffer(bytes: content)
        func number() -> UInt64? { buffer.readInteger(as: UInt64.self) }
        func text() -> String? {
            guard let count = buffer.readInteger(as: UInt32.self) else { return nil }
            return buffer.readString(length: Int(count))
        }
        guard SHA256.hash(data: content).elementsEqual(bytes.suffix(SHA256.byteCount)),
            buffer.readInteger(as: UInt8.self) == version, let time = number(),
            let cluster = number(), let revision = number(), let applied = number()
        else { return nil }
        var table = LoginTable(clusterID: cluster, authRevision: revision, appliedIndex: applied)
        while buffer.readableBytes > 0 {
            guard let digest = text(), let user = text(), let index = number(), let left = number()
            else { return nil }
            table.logins.append(
                Login(
                    digest: digest,
                    user: user,
                    index: index,
                    millisecondsLeft: Int(clamping: left)
                )
            )
        }
        return (table, Int64(clamping: time))
    }
}
