import DiskIO
import HTTPClient

/// Uploads a file in parts, several at a time, each of which is retried by itself.
struct S3MultipartUpload {
    let client: S3Client
    let name: String
    let file: any DiskFile
    let size: Int64
    /// Very large files use larger parts, because S3 allows 10,000.
    let minPartSize: Int64

    private static let maxPartCount: Int64 = 9_000

    private typealias Part = (tag: String, size: Int64)

    /// - Parameter resumes: Continues an interrupted upload of this name, if there is one. Names
    ///   are never reused, so its parts are from the same file.
    func run(resumes: Bool = true, progress: (Int64) -> Void) throws(StoreError) {
        let interrupted = resumes ? try interruptedUpload() : nil
        let id = if let interrupted { interrupted.id } else { try begin() }
        do throws(StoreError) {
            let tags = try sendParts(to: id, except: interrupted?.parts ?? [:], progress)
            try complete(id, tags: tags)
        } catch {
            // After a transient failure the next attempt resumes. Otherwise the parts only cost
            // money; if aborting fails too, `abandonUploads` removes them later.
            if error.kind == .unavailable { throw error }
            _ = try? client.send(.delete, name, [("uploadId", id)])
            // Some services reject a part number that they have already received.
            guard interrupted != nil else { throw error }
            try run(resumes: false, progress: progress)
        }
    }

    private func begin() throws(StoreError) -> String {
        let result = try client.xml(of: try client.send(.post, name, [("uploads", "")]))
        guard let id = result["UploadId"] else {
            throw StoreError(
                .damaged,
                "\(client.place)/\(name): the response has no multipart upload ID"
            )
        }
        return id
    }

    /// Returns the ETags of all parts, in order.
    private func sendParts(
        to id: String,
        except stored: [Int: Part],
        _ progress: (Int64) -> Void
    ) throws(StoreError) -> [String] {
        let partSize = max(minPartSize, size / S3MultipartUpload.maxPartCount + 1)
        let ranges = partRanges(of: size, each: partSize)
        var tags: [String?] = ranges.enumerated().map { index, range in
            stored[index + 1].flatMap { $0.size == Int64(range.count) ? $0.tag : nil }
        }
        let missing = ranges.indices.filter { tags[$0] == nil }
        var waiting = missing[...]
        try client.connection.sendAll { () throws(StoreError) -> (index: Int, body: S3Body)? in
            guard let index = waiting.popFirst() else { return nil }
            return (index, try S3Body(file, ranges[index]))
        } build: { part throws(StoreError) in
            let query: Fields = [("partNumber", "\(part.index + 1)"), ("uploadId", id)]
            return try client.request(.put, name, query, part.body, [])
        } finish: { part, response throws(StoreError) in
            guard response.isSuccess else { throw client.failure(response, name) }
            tags[part.index] = response.headers["etag"]
            progress(ranges[part.index].upperBound)
        }
        if missing.last != ranges.indices.last { progress(size) }
        return tags.map { $0 ?? "" }
    }

    private func complete(_ id: String, tags: [String]) throws(StoreError) {
        var list = "<CompleteMultipartUpload>"
        for (index, tag) in tags.enumerated() {
            list += "<Part><PartNumber>\(index + 1)</PartNumber><ETag>\(tag)</ETag></Part>"
        }
        list += "</CompleteMultipartUpload>"
        let body = S3Body(Array(list.utf8))
        let response = try client.response(.post, name, [("uploadId", id)], body)
        // An earlier attempt may have succeeded and lost its response. The caller checks the size.
        if response.status == 404, try client.response(.head, name, []).isSuccess { return }
        guard response.isSuccess else { throw client.failure(response, name) }
        // S3 sends the status before it knows the outcome.
        if try client.xml(of: response).name == "Error" { throw client.failure(response, name) }
    }

    /// The latest unfinished upload of this name, with its parts by number. Nil if there is none,
    /// or if listing uploads is not permitted.
    private func interruptedUpload() throws(StoreError) -> (id: String, parts: [Int: Part])? {
        let key = client.prefix.key(name)
        let listing = try client.response(.get, nil, [("prefix", key), ("uploads", "")])
        guard listing.isSuccess, let list = XMLTree(listing.body) else { return nil }
        let uploads = list.children.filter { $0.name == "Upload" && $0["Key"] == key }
        guard let id = uploads.last?["UploadId"] else { return nil }
        var parts: [Int: Part] = [:]
        var marker = 0
        while true {
            let query: Fields = [("part-number-marker", "\(marker)"), ("uploadId", id)]
            let response = try client.response(.get, name, query)
            guard response.isSuccess, let page = XMLTree(response.body) else { return nil }
            for part in page.children where part.name == "Part" {
                guard let number = part["PartNumber"].flatMap({ Int($0) }),
                    let size = part["Size"].flatMap({ Int64($0) }), let tag = part["ETag"]
                else { continue }
                parts[number] = (tag, size)
            }
            let next = page["NextPartNumberMarker"].flatMap { Int($0) }
            guard page["IsTruncated"] == "true", let next, next > marker else { return (id, parts) }
            marker = next
        }
    }
}
