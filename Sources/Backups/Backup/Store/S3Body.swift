import Cryptography
import DiskIO
import FoundationEssentials
import HTTPClient
import PlainText

/// The body of an S3 request, with its checksums.
struct S3Body {
    let content: HTTPBody
    /// In hexadecimal, for the signature.
    let sha256: String
    /// In Base64, for `Content-MD5`.
    let md5: String

    init(_ bytes: [UInt8]) {
        content = HTTPBody(bytes)
        sha256 = hexadecimal(SHA256.hash(data: bytes))
        md5 = Data(MD5.hash(data: bytes)).base64EncodedString()
    }

    /// A range of a file, which is read twice rather than held in memory.
    init(_ file: any DiskFile, at start: Int64, count: Int64) throws(StoreError) {
        content = HTTPBody(count: count) { offset, maxCount in
            try file.read(at: start + offset, count: maxCount)
        }
        var sha256Hasher = SHA256()
        var md5Hasher = MD5()
        var offset: Int64 = 0
        do throws(DiskError) {
            while offset < count {
                let maxCount = Int(min(1 << 18, count - offset))
                let piece = try file.read(at: start + offset, count: maxCount)
                guard !piece.isEmpty else { break }
                sha256Hasher.update(data: piece)
                md5Hasher.update(data: piece)
                offset += Int64(piece.count)
            }
        } catch {
            throw StoreError(error)
        }
        guard offset == count else {
            throw StoreError(.other, "\(file.path) was truncated during the upload")
        }
        sha256 = hexadecimal(sha256Hasher.finalize())
        md5 = Data(md5Hasher.finalize()).base64EncodedString()
    }
}
