package import DiskIO
import HTTPClient

/// A file on a web server, such as a snapshot behind a signed URL.
package struct WebFile {
    private let request: HTTPRequest
    private let connection = HTTPConnection()
    private let pause: (Duration) -> Void
    private static let maxAttempts = 5

    /// - Parameter pause: Blocks for the given time before a retry.
    package init(_ url: String, pause: @escaping (Duration) -> Void) {
        var request = HTTPRequest(.get, url)
        request.followsRedirects = true
        self.request = request
        self.pause = pause
    }

    /// The URL for messages, without the parts that may be secret.
    package var place: String { request.address }

    /// Downloads the file. A broken connection restarts the download from the beginning, because
    /// the file may have changed.
    ///
    /// - Parameter progress: Receives the number of bytes so far, and may throw to abort the
    ///   download.
    package func fetch(
        to target: any DiskFile,
        progress: (Int64) throws(StoreError) -> Void
    ) throws(StoreError) {
        var tries = 0
        while true {
            tries += 1
            do throws(StoreError) {
                return try fetchOnce(to: target, progress: progress)
            } catch {
                guard error.kind == .unavailable, tries < WebFile.maxAttempts else { throw error }
            }
            pause(.milliseconds(500) * (1 << tries))
        }
    }

    private func fetchOnce(
        to target: any DiskFile,
        progress: (Int64) throws(StoreError) -> Void
    ) throws(StoreError) {
        var size: Int64 = 0
        var failure: StoreError?
        let answer: HTTPResponse
        do throws(HTTPError) {
            answer = try connection.send(request) { piece, _ in
                do throws(StoreError) {
                    try write(piece, to: target, at: size)
                    size += Int64(piece.count)
                    try progress(size)
                    return true
                } catch {
                    failure = error
                    return false
                }
            }
        } catch {
            if let failure { throw failure }
            let isTransient = error.kind == .unreachable || error.kind == .timeout
            throw StoreError(isTransient ? .unavailable : .other, error.description)
        }
        guard answer.isSuccess else {
            let isTransient = answer.status == 429 || answer.status >= 500
            throw StoreError(
                isTransient ? .unavailable : answer.status == 404 ? .notFound : .denied,
                "\(place): the server returned HTTP status \(answer.status)"
            )
        }
        do throws(DiskError) {
            // An earlier attempt may have written more.
            try target.truncate(to: size)
            try target.sync()
        } catch {
            throw StoreError(error)
        }
    }

    private func write(
        _ piece: [UInt8],
        to target: any DiskFile,
        at offset: Int64
    ) throws(StoreError) {
        do throws(DiskError) {
            try target.write(piece, at: offset)
        } catch {
            throw StoreError(error)
        }
    }
}
