import Cryptography
package import DiskIO
import Encoding

extension DiskFile {
    package func sha256(ofFirst count: Int64) throws(DiskError) -> [UInt8] {
        var hash = SHA256()
        var offset: Int64 = 0
        while offset < count {
            let piece = try read(at: offset, count: Int(min(1 << 20, count - offset)))
            if piece.isEmpty { break }
            hash.update(data: piece)
            offset += Int64(piece.count)
        }
        return hash.finalize()
    }

    package func matches(_ sum: ObjectFile.FileDigest) throws(DiskError) -> Bool {
        guard try size() == sum.size else { return false }
        return hexadecimal(try sha256(ofFirst: sum.size)) == sum.sha256
    }
}
