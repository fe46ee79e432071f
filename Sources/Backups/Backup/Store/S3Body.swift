import Cryptography
import DiskIO
import Encoding
import HTTPClient

struct S3Body {
    let content: HTTPBody
    /// In hexadecimal, for the signature.
    let sha256: String
    /// In Base64, for `Content-MD5`.
    let md5: String

    init(_ bytes: [UInt8]) {
        let body = UploadBody(bytes)
        (content, md5) = (body.content, body.md5)
        sha256 = hexadecimal(SHA256.hash(data: bytes))
    }

    init(_ file: any DiskFile, _ range: Range<Int64>) throws(StoreError) {
        var hasher = SHA256()
        let body = try UploadBody(file, range) { hasher.update(data: $0) }
        (content, md5) = (body.content, body.md5)
        sha256 = hexadecimal(hasher.finalize())
    }
}
