package import ClusterAPI
package import DiskIO
import Encoding
import FoundationEssentials
import HTTPClient

/// Stores backups as block blobs in a container of Azure Blob Storage.
///
/// Every upload carries its MD5, which the service checks before it stores the blob or block.
package final class AzureStore: ObjectStore {
    private static let apiVersion = "2021-12-02"
    private static let startFromVersion = "2026-02-06"
    private static let maxBlockCount: Int64 = 50_000

    private let spec: ClusterSpec.Backup.Azure
    private let prefix: KeyPrefix
    private let credentials: AzureCredentials
    private let connection: StoreConnection<AzureFailure>
    private let now: () -> Timestamp
    private let blockSize: Int64
    private var acceptsStartFrom = true

    package var place: String { connection.place }

    /// - Parameters:
    ///   - variable: Looks up an environment variable.
    ///   - disk: Holds the files with credentials.
    ///   - pause: Blocks for the given time before a retry.
    ///   - blockSize: Larger files are uploaded in blocks.
    package init(
        _ spec: ClusterSpec.Backup.Azure,
        variable: @escaping (String) -> String?,
        now: @escaping () -> Timestamp,
        on disk: any Disk = FileDisk(),
        pause: @escaping (Duration) -> Void = sleep(for:),
        blockSize: Int64 = 8 << 20
    ) {
        self.spec = spec
        self.now = now
        self.blockSize = blockSize
        prefix = KeyPrefix(spec.prefix)
        credentials = AzureCredentials(
            account: spec.account,
            file: spec.credentialsFile,
            on: disk,
            variable: variable,
            now: now
        )
        connection = StoreConnection(
            place: prefix.appended(to: "azure://\(spec.account)/\(spec.container)"),
            caFile: spec.caFile,
            untrustedRemedy: "set the store's azure.caFile to the server's CA certificates",
            expireCredentials: credentials.expire,
            pause: pause
        )
    }

    // MARK: - Listing and reading

    package func list(_ folder: String) throws(StoreError) -> [StoredObject] {
        try list(folder, startingWith: "")
    }

    package func page(_ wanted: ListRequest) throws(StoreError) -> ObjectPage {
        // A proxy's web page must not pass for an empty container.
        guard let page = XMLTree(try listing(wanted).body),
            page.name == "EnumerationResults", let blobs = page.child("Blobs")
        else { throw StoreError(.damaged, "\(place): the response is not a blob listing") }
        var found: [StoredObject] = []
        for blob in blobs.children where blob.name == "Blob" {
            if let object = try object(from: blob) { found.append(object) }
        }
        let next = page["NextMarker"] ?? ""
        guard next != wanted.token else {
            throw StoreError(.damaged, "\(place): the blob listing is incomplete")
        }
        return ObjectPage(found, next: next.isEmpty ? nil : next)
    }

    private func listing(_ wanted: ListRequest) throws(StoreError) -> HTTPResponse {
        // The default of 5,000 blobs a page would take too much of the work Pod's memory.
        var query: Fields = [
            ("comp", "list"), ("maxresults", "1000"), ("prefix", prefix.key(wanted.prefix)),
            ("restype", "container"),
        ]
        if let token = wanted.token { query.append((name: "marker", value: token)) }
        if let after = wanted.after, acceptsStartFrom {
            let start: Fields = [("startFrom", prefix.key(after))]
            let response = try connection.response { () throws(StoreError) in
                try request(.get, nil, query + start, version: AzureStore.startFromVersion)
            }
            if response.isSuccess { return response }
            if AzureFailure(response).isTransient { throw connection.failure(response, nil) }
            // An older service refuses this API version. Any other error recurs in the request
            // below.
            acceptsStartFrom = response.status != 400
        }
        return try send(.get, nil, query)
    }

    /// Nil for a directory, which accounts with a hierarchical namespace list too.
    private func object(from blob: XMLTree) throws(StoreError) -> StoredObject? {
        let properties = blob.child("Properties")
        if properties?["ResourceType"] == "directory" { return nil }
        guard let key = blob["Name"], let name = prefix.name(ofKey: key),
            let size = properties?["Content-Length"].flatMap({ Int64($0) }),
            let stored = properties?["Last-Modified"].flatMap({ Timestamp(httpDate: $0) })
        else { throw StoreError(.damaged, "\(place): the blob listing has an invalid entry") }
        let isArchived = properties?["AccessTier"] == "Archive"
        return StoredObject(name: name, size: size, stored: stored, isArchived: isArchived)
    }

    package func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        try connection.download(name, to: receive) { range throws(StoreError) in
            try request(.get, name, [], nil, range)
        }
    }

    package func startRead(_ name: String, limit: Int) -> (any StartedRead)? {
        connection.startDownload(name, limit: limit) { [self] range throws(StoreError) in
            try request(.get, name, [], nil, range)
        }
    }

    // MARK: - Writing

    package func store(
        _ file: any DiskFile,
        as name: String,
        progress: (Int64) -> Void
    ) throws(StoreError) {
        let size = try onDisk { () throws(DiskError) in try file.size() }
        if size <= blockSize {
            try send(.put, name, [], try UploadBody(file, 0..<size))
        } else {
            let ids = try sendBlocks(of: file, size: size, as: name, progress)
            let list = "<BlockList>\(ids.map { "<Latest>\($0)</Latest>" }.joined())</BlockList>"
            let document = "<?xml version=\"1.0\" encoding=\"utf-8\"?>\(list)"
            try send(.put, name, [("comp", "blocklist")], UploadBody(Array(document.utf8)))
        }
        progress(size)
        let response = try send(.head, name)
        try checkSize(of: name, uploaded: size, reported: response.headers["content-length"])
    }

    /// Returns the IDs of all blocks, in order. An ID includes the block's checksum, so an
    /// interrupted upload is continued only with blocks that have the same content.
    private func sendBlocks(
        of file: any DiskFile,
        size: Int64,
        as name: String,
        _ progress: (Int64) -> Void
    ) throws(StoreError) -> [String] {
        let stored = try uncommittedBlocks(of: name)
        let ranges = partRanges(of: size, each: max(blockSize, size / Self.maxBlockCount + 1))
        var ids: [String] = []
        try connection.sendAll { () throws(StoreError) -> (index: Int, body: UploadBody)? in
            while ids.count < ranges.count {
                let index = ids.count
                let body = try UploadBody(file, ranges[index])
                // The IDs of one blob must have the same length.
                let label = paddedHexadecimal(UInt32(index)) + body.md5
                ids.append(Data(label.utf8).base64EncodedString())
                if !stored.contains(ids[index]) { return (index, body) }
            }
            return nil
        } build: { block throws(StoreError) in
            try request(.put, name, [("blockid", ids[block.index]), ("comp", "block")], block.body)
        } finish: { block, response throws(StoreError) in
            guard response.isSuccess else { throw connection.failure(response, name) }
            progress(ranges[block.index].upperBound)
        }
        return ids
    }

    /// The IDs of the blocks already uploaded. Empty if the request is refused, so that all blocks
    /// are sent.
    private func uncommittedBlocks(of name: String) throws(StoreError) -> Set<String> {
        let query: Fields = [("blocklisttype", "uncommitted"), ("comp", "blocklist")]
        let response = try connection.response { () throws(StoreError) in
            try request(.get, name, query)
        }
        let blocks = XMLTree(response.body)?.child("UncommittedBlocks")?.children ?? []
        return Set(blocks.compactMap { $0["Name"] })
    }

    package func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> CreateResult {
        let body = UploadBody(bytes)
        let response = try connection.response { () throws(StoreError) in
            try request(.put, name, [], body, [("If-None-Match", "*")])
        }
        if response.isSuccess { return .made }
        if AzureFailure(response).isExistingBlob { return .refused }
        throw connection.failure(response, name)
    }

    // MARK: - Removing

    package func remove(_ name: String) throws(StoreError) { try remove([name]) }

    package func remove(_ names: [String]) throws(StoreError) {
        var waiting = names[...]
        try connection.sendAll { () throws(StoreError) -> String? in
            waiting.popFirst()
        } build: { name throws(StoreError) in
            try request(.delete, name)
        } finish: { name, response throws(StoreError) in
            guard response.isSuccess || AzureFailure(response).isMissingBlob else {
                throw connection.failure(response, name)
            }
        }
    }

    /// Does nothing: Azure discards uncommitted blocks after a week.
    package func abandonUploads(_ folder: String, before limit: Timestamp) {}

    // MARK: - Requests

    /// Throws unless the last response is successful.
    @discardableResult
    private func send(
        _ method: HTTPRequest.Method,
        _ name: String?,
        _ query: Fields = [],
        _ body: UploadBody? = nil
    ) throws(StoreError) -> HTTPResponse {
        let response = try connection.response { () throws(StoreError) in
            try request(method, name, query, body)
        }
        guard response.isSuccess else { throw connection.failure(response, name) }
        return response
    }

    /// - Parameter name: The blob; nil for a request to the container.
    private func request(
        _ method: HTTPRequest.Method,
        _ name: String?,
        _ query: Fields = [],
        _ body: UploadBody? = nil,
        _ headers: Fields = [],
        version: String? = nil
    ) throws(StoreError) -> HTTPRequest {
        let path = try self.path(of: name)
        let known = try credentials.current()
        let endpoint =
            spec.endpoint ?? known.endpoint ?? "https://\(spec.account).blob.core.windows.net"
        let url = withoutTrailingSlashes(endpoint) + path + queryString(query)
        var request = HTTPRequest(method, url, headers: headers)
        request.headers.append((name: "x-ms-date", value: now().httpDate))
        request.headers.append((name: "x-ms-version", value: version ?? AzureStore.apiVersion))
        if let body {
            request.body = body.content
            request.headers.append((name: "Content-MD5", value: body.md5))
            request.headers.append((name: "Content-Type", value: "application/octet-stream"))
            if query.isEmpty { request.headers.append(("x-ms-blob-type", "BlockBlob")) }
        }
        switch known.secret {
        case .key(let key):
            let authorization = key.authorization(of: request, query: query)
            request.headers.append((name: "Authorization", value: authorization))
        case .sas(let token):
            request.url += (query.isEmpty ? "?" : "&") + token
            // Otherwise the version that the token was signed with applies.
            if let version { request.url += "&api-version=\(version)" }
        case .token(let token): request.headers.append(("Authorization", "Bearer \(token)"))
        }
        return request
    }

    private func path(of name: String?) throws(StoreError) -> String {
        let path = "/\(spec.container)" + (name.map { "/\(prefix.key($0))" } ?? "")
        // curl would resolve these, and so leave the prefix or the container.
        guard !ClusterSpec.Backup.S3.hasDotSegment(path) else {
            throw StoreError(
                .misconfigured,
                "azure://\(spec.account)\(path) has . or .. as a path segment",
                remedy: "correct the store's azure.container and azure.prefix"
            )
        }
        return percentEncoded(path, keeping: "/")
    }
}
