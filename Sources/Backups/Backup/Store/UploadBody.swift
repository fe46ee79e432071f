import Cryptography
import DiskIO
import FoundationEssentials
import HTTPClient

/// The body of an upload, with the checksum that the store verifies.
struct UploadBody {
    let content: HTTPBody
    /// In Base64.
    let md5: String

    init(_ bytes: [UInt8]) {
        content = HTTPBody(bytes)
        md5 = Data(MD5.hash(data: bytes)).base64EncodedString()
    }

    /// A range of a file, which is read twice rather than held in memory.
    ///
    /// - Parameter observe: Receives the bytes as they are hashed.
    init(
        _ file: any DiskFile,
        _ range: Range<Int64>,
        observe: ([UInt8]) -> Void = { _ in }
    ) throws(StoreError) {
        var hasher = MD5()
        var offset = range.lowerBound
        do throws(DiskError) {
            while offset < range.upperBound {
                let maxCount = Int(min(1 << 18, range.upperBound - offset))
                let piece = try file.read(at: offset, count: maxCount)
                guard !piece.isEmpty else { break }
                hasher.update(data: piece)
                observe(piece)
                offset += Int64(piece.count)
            }
        } catch {
            throw StoreError(error)
        }
        guard offset == range.upperBound else {
            throw StoreError(.other, "\(file.path) was truncated during the upload")
        }
        content = HTTPBody(file, range)
        md5 = Data(hasher.finalize()).base64EncodedString()
    }
}

extension HTTPBody {
    init(_ file: any DiskFile, _ range: Range<Int64>) {
        self.init(count: Int64(range.count)) { offset, maxCount in
            try file.read(at: range.lowerBound + offset, count: maxCount)
        }
    }
}

/// Splits `size` bytes into consecutive ranges, of which only the last may be shorter.
func partRanges(of size: Int64, each partSize: Int64) -> [Range<Int64>] {
    stride(from: 0, to: size, by: Int(partSize)).map { $0..<min($0 + partSize, size) }
}
