package import ClusterAPI
package import DiskIO
import HTTPClient

/// Stores backups in a bucket of Amazon S3 or a compatible service.
///
/// Every upload carries its SHA-256 and MD5, which the service checks before it stores the object.
package final class S3Store: ObjectStore {
    package struct Configuration: Hashable, Sendable {
        package var bucket: String
        /// The prefix of every name, without leading or trailing slashes; may be empty.
        package var prefix: String
        package var region: String
        /// A URL such as `https://s3.example.com`; nil for AWS.
        package var endpoint: String?
        /// Whether the bucket is part of the host name instead of the path.
        package var isVirtualHost = false
        /// A file with the trusted certificates; nil: `AWS_CA_BUNDLE`, or else the system's.
        package var trustedCertificates: String?
        /// Nil for the bucket's default.
        package var serverSideEncryption: ClusterSpec.Backup.S3.ServerSideEncryption?
        package var kmsKeyID: String?
        /// The field that declares the store, for messages.
        package var slot = ClusterSpec.StoreSlot.primary

        package init(bucket: String, prefix: String = "", region: String, endpoint: String? = nil) {
            self.bucket = bucket
            self.prefix = prefix
            self.region = region
            self.endpoint = endpoint
        }
    }

    /// The most keys that one DeleteObjects request may name.
    private static let maxBatchSize = 1000

    private let client: S3Client
    private let partSize: Int64

    package var place: String { client.place }

    /// - Parameters:
    ///   - pause: Blocks for the given time before a retry.
    ///   - partSize: Larger files are uploaded in parts. S3 requires at least 5 MiB.
    package init(
        _ configuration: Configuration,
        _ credentials: S3Credentials,
        pause: @escaping (Duration) -> Void = sleep(for:),
        partSize: Int64 = 8 << 20
    ) {
        client = S3Client(configuration, credentials, pause: pause)
        self.partSize = partSize
    }

    // MARK: - Listing

    package func list(_ folder: String) throws(StoreError) -> [StoredObject] {
        try list(folder, startingWith: "")
    }

    package func page(_ wanted: ListRequest) throws(StoreError) -> ObjectPage {
        try page(startingWith: wanted.prefix, after: wanted.after, token: wanted.token)
    }

    private func page(startingWith prefix: String, after: String?, token: String?)
        throws(StoreError) -> ObjectPage
    {
        var query: Fields = [("list-type", "2"), ("prefix", client.prefix.key(prefix))]
        if let token {
            query.append((name: "continuation-token", value: token))
        } else if let after {
            query.append((name: "start-after", value: client.prefix.key(after)))
        }
        var page = try listing(in: try client.send(.get, nil, query))
        if page.children.contains(where: S3Store.isArchived) {
            // S3 reports restored copies only on request, and other services may reject it.
            let headers: Fields = [("x-amz-optional-object-attributes", "RestoreStatus")]
            let response = try client.response(.get, nil, query, S3Body([]), headers)
            if response.isSuccess { page = try listing(in: response) }
        }
        var found: [StoredObject] = []
        for entry in page.children where entry.name == "Contents" {
            found.append(try object(from: entry))
        }
        guard page["IsTruncated"] == "true" else { return ObjectPage(found, next: nil) }
        // Objects missing from a listing would be treated as deleted.
        guard let next = page["NextContinuationToken"], next != token else {
            throw StoreError(.damaged, "\(place): the bucket listing is incomplete")
        }
        return ObjectPage(found, next: next)
    }

    private func listing(in response: HTTPResponse) throws(StoreError) -> XMLTree {
        let page = try client.xml(of: response)
        // A proxy's web page must not pass for an empty bucket.
        guard page.name == "ListBucketResult" else {
            throw StoreError(.damaged, "\(place): the response is not a bucket listing")
        }
        return page
    }

    private func object(from entry: XMLTree) throws(StoreError) -> StoredObject {
        guard let key = entry["Key"], let name = client.prefix.name(ofKey: key),
            let size = entry["Size"].flatMap({ Int64($0) }),
            let stored = entry["LastModified"].flatMap({ Timestamp($0) })
        else {
            throw StoreError(.damaged, "\(place): the bucket listing has an invalid entry")
        }
        let isArchived = S3Store.isArchived(entry)
        return StoredObject(name: name, size: size, stored: stored, isArchived: isArchived)
    }

    private static func isArchived(_ entry: XMLTree) -> Bool {
        let storageClass = entry["StorageClass"] ?? ""
        guard storageClass == "GLACIER" || storageClass == "DEEP_ARCHIVE" else { return false }
        return entry.child("RestoreStatus")?["RestoreExpiryDate"] == nil
    }

    // MARK: - Writing

    package func store(
        _ file: any DiskFile,
        as name: String,
        progress: (Int64) -> Void
    ) throws(StoreError) {
        let size = try onDisk { () throws(DiskError) in try file.size() }
        if size <= partSize {
            _ = try client.send(.put, name, [], try S3Body(file, 0..<size))
            progress(size)
        } else {
            let upload = S3MultipartUpload(
                client: client,
                name: name,
                file: file,
                size: size,
                minPartSize: partSize
            )
            try upload.run(progress: progress)
        }
        let response = try client.send(.head, name, [])
        try checkSize(of: name, uploaded: size, reported: response.headers["content-length"])
    }

    package func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> CreateResult {
        let body = S3Body(bytes)
        for attempt in 1...client.connection.maxAttempts {
            if attempt > 1 { client.connection.backOff(after: attempt - 1) }
            let response = try client.response(.put, name, [], body, [("If-None-Match", "*")])
            if response.isSuccess { return .made }
            if response.status == 412 { return .refused }
            if response.status == 409 {
                // A concurrent request interfered, which need not have left an object behind.
                if try exists(name) { return .refused }
                continue
            }
            guard S3Failure(response).code == "NotImplemented" else {
                throw client.failure(response, name)
            }
            // Without conditional writes, checking first is the best available guard.
            if try exists(name) { return .refused }
            _ = try client.send(.put, name, [], body)
            return .madeUnguarded
        }
        throw StoreError(
            .unavailable,
            "\(place)/\(name): the write keeps conflicting with another request (HTTP status 409)"
        )
    }

    // MARK: - Reading

    package func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        do throws(StoreError) {
            try client.connection.download(name, to: receive) { range throws(StoreError) in
                try client.request(.get, name, [], S3Body([]), range)
            }
        } catch {
            throw explain(error, reading: name)
        }
    }

    package func startRead(_ name: String, limit: Int) -> (any StartedRead)? {
        let explain = { self.explain($0, reading: name) }
        return client.connection.startDownload(name, limit: limit, explain: explain) {
            range throws(StoreError) in try self.client.request(.get, name, [], S3Body([]), range)
        }
    }

    private func explain(_ error: StoreError, reading name: String) -> StoreError {
        guard error.kind == .denied, isAbsentFromListing(name) else { return error }
        return StoreError(.notFound, "\(place)/\(name) does not exist")
    }

    private func exists(_ name: String) throws(StoreError) -> Bool {
        let response = try client.response(.head, name, [])
        if response.isSuccess { return true }
        if response.status == 404 { return false }
        if response.status == 403, isAbsentFromListing(name) { return false }
        throw client.failure(response, name)
    }

    /// If `s3:ListBucket` is limited to a prefix, some services return 403 for a missing key.
    /// False if the listing fails too, so that the caller reports the original error.
    private func isAbsentFromListing(_ name: String) -> Bool {
        guard let found = try? page(startingWith: name, after: nil, token: nil) else {
            return false
        }
        return found.next == nil && !found.objects.contains { $0.name == name }
    }

    // MARK: - Removing

    package func remove(_ name: String) throws(StoreError) {
        let response = try client.response(.delete, name, [])
        guard response.isSuccess || response.status == 404 else {
            throw client.failure(response, name)
        }
    }

    package func remove(_ names: [String]) throws(StoreError) {
        for start in stride(from: 0, to: names.count, by: S3Store.maxBatchSize) {
            let batch = names[start..<min(start + S3Store.maxBatchSize, names.count)]
            if try removeBatch(batch) { continue }
            for name in batch { try remove(name) }
        }
    }

    /// Returns false if the service has no batch delete, or did not delete every object.
    private func removeBatch(_ names: ArraySlice<String>) throws(StoreError) -> Bool {
        let objects = names.map {
            "<Object><Key>\(escapedForXML(client.prefix.key($0)))</Key></Object>"
        }
        let body = Array("<Delete><Quiet>true</Quiet>\(objects.joined())</Delete>".utf8)
        let response = try client.response(.post, nil, [("delete", "")], S3Body(body))
        guard response.isSuccess, let result = XMLTree(response.body) else { return false }
        return result.name == "DeleteResult" && result.children.allSatisfy { $0.name != "Error" }
    }

    package func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError) {
        let query: Fields = [("prefix", client.prefix.key("\(folder)/")), ("uploads", "")]
        let listing = try client.xml(of: try client.send(.get, nil, query))
        for upload in listing.children where upload.name == "Upload" {
            guard let key = upload["Key"], let name = client.prefix.name(ofKey: key),
                let id = upload["UploadId"],
                let began = upload["Initiated"].flatMap({ Timestamp($0) }), began < limit
            else { continue }
            _ = try client.send(.delete, name, [("uploadId", id)])
        }
    }
}
