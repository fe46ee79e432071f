package import ClusterAPI
import Crypto
import FoundationEssentials
import HTTPClient
package import Storage

/// Backups in a bucket of S3, or of whatever speaks like it.
///
/// curl signs the requests (Signature Version 4). Every body goes with its own SHA-256, which the
/// store checks before it keeps anything.
package final class S3Store: ObjectStore {
    package struct Configuration: Hashable, Sendable {
        package var bucket: String
        /// Goes before every name; without slashes at its ends, and may be empty.
        package var prefix: String
        package var region: String
        /// `https://s3.example.com`; nil: AWS.
        package var endpoint: String?
        /// The bucket is part of the host's name instead of the path.
        package var isVirtualHost = false
        /// A file with the certificates that are trusted; nil: the system's.
        package var trustedCertificates: String?

        package init(bucket: String, prefix: String = "", region: String, endpoint: String? = nil) {
            self.bucket = bucket
            self.prefix = prefix
            self.region = region
            self.endpoint = endpoint
        }
    }

    /// Larger files go in parts of this size, each repeated by itself when it fails. There may be
    /// 10,000 of them, so those of very large files are larger.
    private let partSize: Int64
    private static let partCountMax: Int64 = 9_000
    private static let patience = 6

    package let place: String
    private let configuration: Configuration
    private let credentials: S3Credentials
    private let connection: HTTPConnection
    private let pause: (Duration) -> Void

    /// - Parameters:
    ///   - pause: Blocks for so long, before something is tried again.
    ///   - partSize: In bytes; no S3 takes less than 5 MiB.
    package init(
        _ configuration: Configuration,
        _ credentials: S3Credentials,
        pause: @escaping (Duration) -> Void = sleep(for:),
        partSize: Int64 = 8 << 20
    ) {
        self.configuration = configuration
        self.credentials = credentials
        self.pause = pause
        self.partSize = partSize
        let folder = configuration.prefix.isEmpty ? "" : "/\(configuration.prefix)"
        place = "s3://\(configuration.bucket)\(folder)"
        var settings = HTTPConnection.Configuration()
        settings.trustedCertificates = configuration.trustedCertificates
        connection = HTTPConnection(settings)
    }

    package func list(_ folder: String) throws(StoreError) -> [StoredObject] {
        var found: [StoredObject] = []
        var token: String?
        repeat {
            var query = [("list-type", "2"), ("prefix", key("\(folder)/"))]
            if let token { query.append(("continuation-token", token)) }
            let answer = try xml(of: try send(.get, nil, query))
            // Some web page in between must not pass for a bucket without backups.
            guard answer.name == "ListBucketResult" else {
                throw StoreError(.damaged, "\(place): the response is not a bucket listing")
            }
            for entry in answer.children where entry.name == "Contents" {
                guard let key = entry["Key"], let name = name(key: key),
                    let size = entry["Size"].flatMap({ Int64($0) }),
                    let stored = entry["LastModified"].flatMap({ Timestamp($0) })
                else {
                    throw StoreError(.damaged, "\(place): the bucket listing has an invalid entry")
                }
                found.append(StoredObject(name: name, size: size, stored: stored))
            }
            guard answer["IsTruncated"] == "true" else { break }
            // What is missing from a list would be taken for gone.
            guard let next = answer["NextContinuationToken"], next != token else {
                throw StoreError(.damaged, "\(place): the bucket listing is incomplete")
            }
            token = next
        } while true
        return found.sorted { $0.name < $1.name }
    }

    package func store(
        _ file: any DiskFile,
        as name: String,
        progress: (Int64) -> Void
    ) throws(StoreError) {
        let size = try onDisk { () throws(DiskError) in try file.size() }
        if size <= partSize {
            _ = try send(.put, name, [], try Body(file, at: 0, count: size))
            progress(size)
        } else {
            try storeInParts(file, size, as: name, progress)
        }
        // A store that says that it has it need not have it.
        let answer = try send(.head, name, [])
        let stored = answer.headers["content-length"].flatMap { Int64($0) }
        guard stored == size else {
            throw StoreError(
                .damaged,
                "\(place)/\(name): uploaded \(size) bytes, but the backup store reports "
                    + (stored.map { "\($0)" } ?? "no size")
            )
        }
    }

    /// - Parameter goesOn: With an upload that has broken off, where there is one.
    private func storeInParts(
        _ file: any DiskFile,
        _ size: Int64,
        as name: String,
        goesOn: Bool = true,
        _ progress: (Int64) -> Void
    ) throws(StoreError) {
        // Names are given once, so that one which has broken off is of the same bytes.
        let broken = goesOn ? try brokenUpload(of: name) : nil
        let upload = if let broken { broken.id } else { try beginUpload(of: name) }
        let stored = broken?.parts ?? [:]
        do throws(StoreError) {
            let length = max(partSize, size / S3Store.partCountMax + 1)
            var list = "<CompleteMultipartUpload>"
            var offset: Int64 = 0
            var number = 1
            while offset < size {
                let start = offset
                let count = min(length, size - start)
                var tag = stored[number].flatMap { $0.size == count ? $0.tag : nil }
                if tag == nil {
                    let part = try Body(file, at: start, count: count)
                    let query = [("partNumber", "\(number)"), ("uploadId", upload)]
                    tag = try send(.put, name, query, part).headers["etag"]
                }
                list += "<Part><PartNumber>\(number)</PartNumber><ETag>\(tag ?? "")</ETag></Part>"
                offset += count
                number += 1
                progress(offset)
            }
            list += "</CompleteMultipartUpload>"
            // It says 200 first, and may find out later that it cannot.
            let answer = try answer(.post, name, [("uploadId", upload)], Body(Array(list.utf8)))
            // A try before may have done it, and only its answer was late: `store` looks at the
            // size.
            if answer.status == 404, try self.answer(.head, name, []).isSuccess { return }
            guard answer.isSuccess else { throw refusal(answer, try? xml(of: answer), name) }
            let result = try xml(of: answer)
            if result.name == "Error" { throw refusal(answer, result, name) }
        } catch {
            // Another try goes on with what is there. Otherwise its parts would be paid for until
            // somebody finds them; where this fails as well, `abandonUploads` sees to them.
            if error.kind == .unavailable { throw error }
            _ = try? send(.delete, name, [("uploadId", upload)])
            // Not every store takes a part again that it has had.
            guard broken != nil else { throw error }
            try storeInParts(file, size, as: name, goesOn: false, progress)
        }
    }

    private func beginUpload(of name: String) throws(StoreError) -> String {
        guard let upload = try xml(of: try send(.post, name, [("uploads", "")]))["UploadId"] else {
            throw StoreError(.damaged, "\(place)/\(name): the response has no multipart upload ID")
        }
        return upload
    }

    private typealias Part = (tag: String, size: Int64)

    /// An upload that was begun and not ended, with the parts that the store has of it, by their
    /// numbers. Nil where there is none, or this may not be asked.
    private func brokenUpload(
        of name: String
    ) throws(StoreError) -> (id: String, parts: [Int: Part])? {
        let answer = try answer(.get, nil, [("prefix", key(name)), ("uploads", "")])
        guard answer.isSuccess, let list = try? xml(of: answer) else { return nil }
        let uploads = list.children.filter { $0.name == "Upload" && $0["Key"] == key(name) }
        guard let id = uploads.last?["UploadId"] else { return nil }
        var parts: [Int: Part] = [:]
        var marker = 0
        while true {
            let query = [("part-number-marker", "\(marker)"), ("uploadId", id)]
            let answer = try self.answer(.get, name, query)
            guard answer.isSuccess, let page = try? xml(of: answer) else { return nil }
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

    package func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError) {
        let query = [("prefix", key("\(folder)/")), ("uploads", "")]
        for upload in try xml(of: try send(.get, nil, query)).children
        where upload.name == "Upload" {
            guard let name = upload["Key"].flatMap(name(key:)), let id = upload["UploadId"],
                let began = upload["Initiated"].flatMap({ Timestamp($0) }), began < limit
            else { continue }
            _ = try send(.delete, name, [("uploadId", id)])
        }
    }

    package func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> Creation {
        let answer = try answer(.put, name, [], Body(bytes), [("If-None-Match", "*")])
        switch answer.status {
        case 200..<300: return .made
        case 409, 412: return .refused
        default: break
        }
        let error = try? xml(of: answer)
        guard error?["Code"] == "NotImplemented" else { throw refusal(answer, error, name) }
        // It cannot promise it; the next best is to look first.
        let present = try self.answer(.head, name, [])
        if present.isSuccess { return .refused }
        guard present.status == 404 else { throw refusal(present, nil, name) }
        _ = try send(.put, name, [], Body(bytes))
        return .madeUnguarded
    }

    package func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        var position: Int64 = 0
        var tries = 0
        while true {
            tries += 1
            let start = position
            // A connection that breaks costs little: it goes on with what is left.
            let range = start > 0 ? [("Range", "bytes=\(start)-")] : []
            let request = try request(.get, name, [], Body([]), range)
            let failure: StoreError
            do throws(HTTPError) {
                // Who does not know ranges begins anew. Nil until something has come.
                var surplus: Int64?
                let answer = try connection.send(request) { piece, status in
                    let left = surplus ?? (status == 206 ? 0 : start)
                    let skipped = min(left, Int64(piece.count))
                    surplus = left - skipped
                    let rest = skipped > 0 ? Array(piece.dropFirst(Int(skipped))) : piece
                    position += Int64(rest.count)
                    return rest.isEmpty || receive(rest)
                }
                // All had arrived, and only the end of the connection was missed.
                if answer.isSuccess || answer.status == 416 && start > 0 { return }
                if isDenied(answer), tries == 1, credentials.expire() { continue }
                failure = refusal(answer, try? xml(of: answer), name)
            } catch {
                if error.kind == .stopped { return }
                failure = S3Store.error(error)
            }
            if position > start { tries = 1 }
            guard failure.kind == .unavailable, tries < S3Store.patience else { throw failure }
            pause(S3Store.pause(after: tries))
        }
    }

    package func remove(_ name: String) throws(StoreError) {
        let answer = try answer(.delete, name, [])
        guard answer.isSuccess || answer.status == 404 else {
            throw refusal(answer, try? xml(of: answer), name)
        }
    }

    /// As many as one request may name: a log of weeks has a hundred thousand parts.
    private static let mostRemoved = 1000

    package func remove(_ names: [String]) throws(StoreError) {
        for start in stride(from: 0, to: names.count, by: S3Store.mostRemoved) {
            let group = names[start..<min(start + S3Store.mostRemoved, names.count)]
            if try removeTogether(group) { continue }
            for name in group { try remove(name) }
        }
    }

    /// False: the store does not do that, or not for all of them.
    private func removeTogether(_ names: ArraySlice<String>) throws(StoreError) -> Bool {
        let objects = names.map { "<Object><Key>\(escapedForXML(key($0)))</Key></Object>" }
        let body = Array("<Delete><Quiet>true</Quiet>\(objects.joined())</Delete>".utf8)
        let sum = Data(Insecure.MD5.hash(data: body)).base64EncodedString()
        let answer = try answer(.post, nil, [("delete", "")], Body(body), [("Content-MD5", sum)])
        guard answer.isSuccess, let result = try? xml(of: answer) else { return false }
        return result.name == "DeleteResult" && result.children.allSatisfy { $0.name != "Error" }
    }

    // MARK: - Requests

    /// The body of a request, and the hash that is signed with it.
    private struct Body {
        let content: HTTPBody
        /// SHA-256 in hexadecimal digits.
        let hash: String

        init(_ bytes: [UInt8]) {
            content = HTTPBody(bytes)
            hash = hexadecimal(SHA256.hash(data: bytes))
        }

        /// A part of a file, which is read twice and never in memory.
        init(_ file: any DiskFile, at start: Int64, count: Int64) throws(StoreError) {
            content = HTTPBody(count: count) { offset, maxCount in
                try file.read(at: start + offset, count: maxCount)
            }
            var sum = SHA256()
            var offset: Int64 = 0
            do throws(DiskError) {
                while offset < count {
                    let maxCount = Int(min(1 << 18, count - offset))
                    let piece = try file.read(at: start + offset, count: maxCount)
                    guard !piece.isEmpty else { break }
                    sum.update(data: piece)
                    offset += Int64(piece.count)
                }
            } catch {
                throw StoreError(error)
            }
            guard offset == count else {
                throw StoreError(.other, "\(file.path) was truncated during the upload")
            }
            hash = hexadecimal(sum.finalize())
        }
    }

    private typealias Fields = [(name: String, value: String)]

    /// A successful answer.
    private func send(
        _ method: HTTPRequest.Method,
        _ name: String?,
        _ query: Fields,
        _ body: Body = Body([])
    ) throws(StoreError) -> HTTPResponse {
        let answer = try answer(method, name, query, body)
        if answer.isSuccess { return answer }
        throw refusal(answer, try? xml(of: answer), name)
    }

    /// Whatever is answered; what another time may go well is tried again before.
    private func answer(
        _ method: HTTPRequest.Method,
        _ name: String?,
        _ query: Fields,
        _ body: Body = Body([]),
        _ headers: Fields = []
    ) throws(StoreError) -> HTTPResponse {
        var tries = 0
        while true {
            tries += 1
            var wait = S3Store.pause(after: tries)
            let request = try request(method, name, query, body, headers)
            do throws(HTTPError) {
                let answer = try connection.send(request)
                if isDenied(answer), tries == 1, credentials.expire() { continue }
                let isPassing = [429, 500, 502, 503, 504].contains(answer.status)
                guard isPassing, tries < S3Store.patience else { return answer }
                if let asked = answer.headers["retry-after"].flatMap({ Int($0) }) {
                    wait = .seconds(min(max(asked, 1), 30))
                }
            } catch {
                let isPassing = error.kind == .unreachable || error.kind == .timeout
                guard isPassing, tries < S3Store.patience else { throw S3Store.error(error) }
            }
            pause(wait)
        }
    }

    /// Other credentials may help. That temporary ones have run out is a 400, and an answer to HEAD
    /// cannot say more.
    private func isDenied(_ answer: HTTPResponse) -> Bool {
        answer.status == 403
            || answer.status == 400
                && (answer.body.isEmpty || (try? xml(of: answer))?["Code"] == "ExpiredToken")
    }

    private static func pause(after tries: Int) -> Duration { .milliseconds(250) * (1 << tries) }

    private func request(
        _ method: HTTPRequest.Method,
        _ name: String?,
        _ query: Fields,
        _ body: Body,
        _ headers: Fields
    ) throws(StoreError) -> HTTPRequest {
        let known = try credentials.current(region: configuration.region)
        var fields = headers + [("x-amz-content-sha256", body.hash)]
        if let token = known.token { fields.append(("x-amz-security-token", token)) }
        if method == .put || method == .post {
            fields.append(("Content-Type", "application/octet-stream"))
        }
        return HTTPRequest(
            method,
            address(name.map(key)) + S3Store.text(query),
            headers: fields,
            body: body.content,
            signature: .init(
                accessKey: known.accessKey,
                secretKey: known.secretKey,
                region: configuration.region,
                service: "s3"
            )
        )
    }

    private func address(_ key: String?) -> String {
        let base = configuration.endpoint ?? "https://s3.\(configuration.region).amazonaws.com"
        let path = key.map { "/\(percentEncoded($0, keeping: "/"))" } ?? ""
        guard configuration.isVirtualHost, let scheme = base.firstRange(of: "://") else {
            return "\(base)/\(configuration.bucket)\(path)"
        }
        let host = base[scheme.upperBound...]
        return "\(base[..<scheme.upperBound])\(configuration.bucket).\(host)"
            + (path.isEmpty ? "/" : path)
    }

    /// In order of names, as the signature has them.
    private static func text(_ query: Fields) -> String {
        guard !query.isEmpty else { return "" }
        let fields = query.sorted { $0.name < $1.name }.map { field in
            "\(percentEncoded(field.name))=\(percentEncoded(field.value))"
        }
        return "?" + fields.joined(separator: "&")
    }

    private func key(_ name: String) -> String {
        configuration.prefix.isEmpty ? name : "\(configuration.prefix)/\(name)"
    }

    private func name(key: String) -> String? {
        if configuration.prefix.isEmpty { return key }
        let start = configuration.prefix + "/"
        return key.hasPrefix(start) ? String(key.dropFirst(start.count)) : nil
    }

    // MARK: - Answers

    private func xml(of answer: HTTPResponse) throws(StoreError) -> XMLTree {
        guard let tree = XMLTree(answer.body) else {
            throw StoreError(.damaged, "\(place): the response is not valid XML")
        }
        return tree
    }

    private static func error(_ error: HTTPError) -> StoreError {
        switch error.kind {
        case .unreachable, .timeout:
            StoreError(.unavailable, error.description)
        case .untrusted:
            StoreError(
                .misconfigured,
                error.description,
                remedy: "set spec.backup.store.s3.caFile to the server's CA certificates"
            )
        case .stopped, .tooLarge, .other: StoreError(.other, error.description)
        }
    }

    private func refusal(
        _ answer: HTTPResponse,
        _ error: XMLTree?,
        _ name: String?
    ) -> StoreError {
        let code = error?["Code"] ?? "HTTP status \(answer.status)"
        let message = error?["Message"].map { ": \($0)" } ?? ""
        let what = "\(place)\(name.map { "/\($0)" } ?? ""): \(code)\(message)"
        switch (code, answer.status) {
        case ("NoSuchBucket", _):
            return StoreError(.misconfigured, what, remedy: "create the bucket or correct its name")
        case ("RequestTimeTooSkewed", _):
            return StoreError(
                .denied,
                what,
                remedy: "correct this machine's clock (`timedatectl set-ntp true`)"
            )
        case ("AuthorizationHeaderMalformed", _), ("PermanentRedirect", _), (_, 301):
            let region = answer.headers["x-amz-bucket-region"].map { " to \($0)" } ?? ""
            return StoreError(.misconfigured, what, remedy: "correct the bucket's region\(region)")
        // These pass, whatever the status is that they come with.
        case ("InternalError", _), ("SlowDown", _), ("ServiceUnavailable", _),
            ("RequestTimeout", _):
            return StoreError(.unavailable, what)
        case (_, 403), (_, 401):
            return StoreError(.denied, what, remedy: "check the credentials and their permissions")
        case (_, 404): return StoreError(.notFound, what)
        // Not implemented: another try would end the same.
        case (_, 501): return StoreError(.other, what)
        case (_, 429), (_, 500...): return StoreError(.unavailable, what)
        default: return StoreError(.other, what)
        }
    }
}
