package import ClusterAPI
import Cryptography
package import DiskIO
import Encoding
import FoundationEssentials
import HTTPClient

/// Stores backups in a bucket of Google Cloud Storage, through its JSON API.
///
/// Every upload carries its MD5, which the service checks before it stores the object. Objects of
/// the Archive class are readable at once, so none is listed as archived.
package final class GCSStore: ObjectStore {
    private struct Resource: Decodable {
        let name: String
        let size: String
        let timeCreated: String
    }

    private struct Page: Decodable {
        let kind: String
        let items: [Resource]?
        let nextPageToken: String?
    }

    private let endpoint: String
    private let bucket: String
    private let prefix: KeyPrefix
    private let credentials: GCSCredentials
    private let connection: StoreConnection<GCSFailure>
    private let chunkSize: Int64

    package var place: String { connection.place }

    /// - Parameters:
    ///   - variable: Looks up an environment variable.
    ///   - disk: Holds the files with credentials.
    ///   - pause: Blocks for the given time before a retry.
    ///   - chunkSize: The most that one request uploads. A multiple of 256 KiB.
    package init(
        _ spec: ClusterSpec.Backup.GCS,
        variable: @escaping (String) -> String?,
        now: @escaping () -> Timestamp,
        on disk: any Disk = FileDisk(),
        pause: @escaping (Duration) -> Void = sleep(for:),
        chunkSize: Int64 = 16 << 20
    ) {
        self.chunkSize = chunkSize
        endpoint = withoutTrailingSlashes(spec.endpoint ?? "https://storage.googleapis.com")
        bucket = percentEncoded(spec.bucket)
        prefix = KeyPrefix(spec.prefix)
        credentials = GCSCredentials(
            file: spec.credentialsFile,
            on: disk,
            variable: variable,
            now: now
        )
        connection = StoreConnection(
            place: prefix.appended(to: "gs://\(spec.bucket)"),
            caFile: spec.caFile,
            untrustedRemedy: "set the store's gcs.caFile to the server's CA certificates",
            expireCredentials: credentials.expire,
            pause: pause
        )
    }

    // MARK: - Listing and reading

    package func list(_ folder: String) throws(StoreError) -> [StoredObject] {
        try list(folder, startingWith: "")
    }

    package func page(_ wanted: ListRequest) throws(StoreError) -> ObjectPage {
        var query: Fields = [
            ("fields", "kind,nextPageToken,items(name,size,timeCreated)"),
            ("prefix", prefix.key(wanted.prefix)),
        ]
        if let after = wanted.after {
            query.append((name: "startOffset", value: prefix.key(after)))
        }
        if let token = wanted.token { query.append((name: "pageToken", value: token)) }
        let response = try connection.response { () throws(StoreError) in
            try request(.get, "/storage/v1/b/\(bucket)/o\(queryString(query))")
        }
        guard response.isSuccess else { throw connection.failure(response, nil) }
        // A proxy's response must not pass for an empty bucket.
        guard let page = try? JSONDecoder().decode(Page.self, from: Data(response.body)),
            page.kind == "storage#objects"
        else { throw StoreError(.damaged, "\(place): the response is not a bucket listing") }
        var found: [StoredObject] = []
        // Google's console makes objects that end with a slash, to show empty folders.
        for item in page.items ?? [] where !item.name.hasSuffix("/") {
            found.append(try object(from: item))
        }
        guard let next = page.nextPageToken, !next.isEmpty else {
            return ObjectPage(found, next: nil)
        }
        guard next != wanted.token else {
            throw StoreError(.damaged, "\(place): the bucket listing is incomplete")
        }
        return ObjectPage(found, next: next)
    }

    private func object(from item: Resource) throws(StoreError) -> StoredObject {
        guard let name = prefix.name(ofKey: item.name), let size = Int64(item.size),
            let stored = Timestamp(item.timeCreated)
        else { throw StoreError(.damaged, "\(place): the bucket listing has an invalid entry") }
        return StoredObject(name: name, size: size, stored: stored)
    }

    package func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        try connection.download(name, to: receive) { range throws(StoreError) in
            try request(.get, "/download\(path(of: name))?alt=media", range)
        }
    }

    package func startRead(_ name: String, limit: Int) -> (any StartedRead)? {
        connection.startDownload(name, limit: limit) { [self] range throws(StoreError) in
            try request(.get, "/download\(path(of: name))?alt=media", range)
        }
    }

    // MARK: - Writing

    package func store(
        _ file: any DiskFile,
        as name: String,
        progress: (Int64) -> Void
    ) throws(StoreError) {
        let size = try onDisk { () throws(DiskError) in try file.size() }
        let session = try beginUpload(name, try UploadBody(file, 0..<size))
        var offset: Int64 = 0
        var stalls = 0
        while stalls < connection.maxAttempts {
            let range = offset..<min(offset + chunkSize, size)
            let response = try sendChunk(range, of: file, size: size, to: session)
            if response.isSuccess {
                let stored = try? JSONDecoder().decode(Resource.self, from: Data(response.body))
                progress(size)
                return try checkSize(of: name, uploaded: size, reported: stored?.size)
            }
            if response.status == 404 || response.status == 410 {
                throw StoreError(.unavailable, "\(place)/\(name): the upload session was lost")
            }
            guard response.status == 308 else { throw connection.failure(response, name) }
            // The service may have kept only part of the chunk. It reports `bytes=0-LAST`.
            let last = response.headers["range"]?.split(separator: "-").last.flatMap { Int64($0) }
            let kept = min(max(last ?? -1, -1), size - 1) + 1
            if kept <= offset {
                stalls += 1
                connection.backOff(after: stalls)
            }
            offset = kept
            progress(offset)
        }
        throw StoreError(.unavailable, "\(place)/\(name): the upload makes no progress")
    }

    /// Returns the URL of a resumable upload, which is a credential for that upload.
    private func beginUpload(_ name: String, _ body: UploadBody) throws(StoreError) -> String {
        let headers: Fields = [
            ("Content-Type", "application/json; charset=UTF-8"),
            ("X-Upload-Content-Length", "\(body.content.count)"),
        ]
        let path = "/upload/storage/v1/b/\(bucket)/o?uploadType=resumable"
        let response = try connection.response { () throws(StoreError) in
            try request(.post, path, headers, metadata(of: name, body))
        }
        guard response.isSuccess else { throw uploadFailure(response, name) }
        guard let session = response.headers["location"],
            let scheme = URLComponents(string: session)?.scheme?.lowercased(),
            scheme == "https" || endpoint.lowercased().hasPrefix("\(scheme):")
        else {
            throw StoreError(.damaged, "\(place)/\(name): the response has no usable upload URL")
        }
        return session
    }

    /// A retry sends the whole chunk again: the service ignores the bytes that it already has.
    private func sendChunk(
        _ range: Range<Int64>,
        of file: any DiskFile,
        size: Int64,
        to session: String
    ) throws(StoreError) -> HTTPResponse {
        let bytes = range.isEmpty ? "*" : "\(range.lowerBound)-\(range.upperBound - 1)"
        let headers: Fields = [
            ("Content-Range", "bytes \(bytes)/\(size)"),
            ("Content-Type", "application/octet-stream"),
        ]
        let request = HTTPRequest(.put, session, headers: headers, body: HTTPBody(file, range))
        return try connection.response { request }
    }

    package func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> CreateResult {
        let boundary = hexadecimal(secureRandomBytes(count: 16))
        var body = Array("--\(boundary)\r\nContent-Type: application/json\r\n\r\n".utf8)
        body += metadata(of: name, UploadBody(bytes))
        body += "\r\n--\(boundary)\r\nContent-Type: application/octet-stream\r\n\r\n".utf8
        body += bytes
        body += "\r\n--\(boundary)--".utf8
        let headers: Fields = [("Content-Type", "multipart/related; boundary=\(boundary)")]
        let path = "/upload/storage/v1/b/\(bucket)/o?ifGenerationMatch=0&uploadType=multipart"
        let response = try connection.response { () throws(StoreError) in
            try request(.post, path, headers, body)
        }
        if response.isSuccess { return .made }
        if GCSFailure(response).isExistingObject { return .refused }
        throw uploadFailure(response, name)
    }

    private func metadata(of name: String, _ body: UploadBody) -> [UInt8] {
        encodedAsJSON(["md5Hash": body.md5, "name": prefix.key(name)])
    }

    /// An upload is a request to the bucket, so 404 does not concern the object.
    private func uploadFailure(_ response: HTTPResponse, _ name: String) -> StoreError {
        connection.failure(response, response.status == 404 ? nil : name)
    }

    // MARK: - Removing

    package func remove(_ name: String) throws(StoreError) { try remove([name]) }

    package func remove(_ names: [String]) throws(StoreError) {
        var waiting = names[...]
        try connection.sendAll { () throws(StoreError) -> String? in
            waiting.popFirst()
        } build: { name throws(StoreError) in
            try request(.delete, path(of: name))
        } finish: { name, response throws(StoreError) in
            guard response.isSuccess || GCSFailure(response).isMissingObject else {
                throw connection.failure(response, name)
            }
        }
    }

    /// Does nothing: unfinished uploads cannot be listed, and expire after a week.
    package func abandonUploads(_ folder: String, before limit: Timestamp) {}

    // MARK: - Requests

    private func path(of name: String) -> String {
        "/storage/v1/b/\(bucket)/o/\(percentEncoded(prefix.key(name)))"
    }

    private func request(
        _ method: HTTPRequest.Method,
        _ target: String,
        _ headers: Fields = [],
        _ body: [UInt8] = []
    ) throws(StoreError) -> HTTPRequest {
        var request = HTTPRequest(method, endpoint + target, headers: headers, body: HTTPBody(body))
        request.headers.append(("Authorization", "Bearer \(try credentials.accessToken())"))
        return request
    }
}
