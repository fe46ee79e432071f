import Adapters
import AgentProtocol
import BackupJobs
import Controller
import DiskIO
import HTTPClient
import HTTPServer
import ProcessesAndFiles
import Synchronization

/// Executes an agent's `TransferCommand`s. Its methods block.
final class SnapshotTransfer: Sendable {
    /// The agent's certificates, as PEM.
    struct Certificates: Sendable {
        let authority: String
        let certificate: String
        let key: String
    }

    private let disk: any Disk
    private let certificates = Mutex<Certificates?>(nil)
    private let server = Mutex<MutualTLSServer?>(nil)

    struct Download {
        let sha256: String
        /// The file ends with etcd's checksum, and that is right.
        let isVerified: Bool
    }

    /// The last download, until something else is written in its place.
    let downloaded = Mutex<Download?>(nil)

    init(disk: any Disk) {
        self.disk = disk
    }

    func use(_ loaded: Certificates) { certificates.withLock { $0 = loaded } }

    /// - Parameters:
    ///   - target: Where a download is stored.
    ///   - locate: The path of a snapshot that may be read. Throws for any other name.
    func execute(
        _ order: TransferCommand,
        target: String,
        locate: (String) throws(OperatorError) -> String
    ) throws(OperatorError) -> AgentCommandResult {
        guard let own = certificates.withLock({ $0 }) else {
            throw OperatorError(.refused, "the agent has no certificates for a transfer")
        }
        var result = AgentCommandResult()
        // Mapping new memory for every chunk would take longer than encrypting it.
        retainFreeMemory()
        defer { releaseFreeMemory() }
        switch order {
        case .offer(let name, let authority):
            result.size = try offer(locate(name), to: authority, as: own)
        case .download(let source):
            downloaded.withLock { $0 = nil }
            let file = try download(source, to: target, as: own)
            downloaded.withLock { $0 = file }
            result.sha256 = file.sha256
        case .withdraw: withdraw()
        }
        return result
    }

    private func withdraw() {
        server.withLock { running in
            running?.stop()
            running = nil
        }
    }

    // MARK: - Sending

    private func offer(
        _ path: String,
        to authority: String,
        as own: Certificates
    ) throws(OperatorError) -> Int64 {
        withdraw()
        let size: Int64 = try onDisk { () throws(DiskError) in
            let file = try DirectoryArchive.open(path, on: disk)
            defer { file.close() }
            return try file.size()
        }
        do throws(ListenError) {
            let started = try MutualTLSServer(
                port: TransferCommand.port,
                authority: authority,
                certificate: own.certificate,
                key: own.key
            ) { [disk] request, _ in
                let response = Mutex<(status: Int, body: [UInt8])>((500, []))
                await BlockingTaskExecutor.run {
                    let chunk = Self.chunk(request, of: path, on: disk)
                    response.withLock { $0 = chunk }
                }
                return response.withLock { $0 }
            }
            server.withLock { $0 = started }
        } catch {
            throw OperatorError(.state, error.description)
        }
        return size
    }

    private static func chunk(
        _ request: String,
        of path: String,
        on disk: any Disk
    ) -> (status: Int, body: [UInt8]) {
        guard request.hasPrefix(TransferCommand.chunkPath),
            let offset = Int64(request.dropFirst(TransferCommand.chunkPath.count)), offset >= 0
        else { return (404, Array("no such chunk".utf8)) }
        do throws(DiskError) {
            return (200, try disk.readChunk(of: path, at: offset))
        } catch {
            return (500, Array(error.description.utf8))
        }
    }

    // MARK: - Receiving

    /// Does not fsync: the command that uses the file checks the hash.
    private func download(
        _ source: TransferCommand.Source,
        to path: String,
        as own: Certificates
    ) throws(OperatorError) -> Download {
        var configuration = HTTPConnection.Configuration()
        configuration.trustedCertificatesPEM = own.authority
        configuration.clientIdentity = .init(certificate: source.certificate, key: source.key.text)
        configuration.connectTo = source.podIP
        configuration.connectTimeout = .seconds(2)
        configuration.usesProxy = false
        let connection = HTTPConnection(configuration)
        let file = try onDisk { () throws(DiskError) -> any DiskFile in
            try disk.createDirectory(path.parent)
            try disk.removeAll(path)
            return try disk.open(path, .create)
        }
        defer { file.close() }
        let hash = SnapshotHash()
        var offset: Int64 = 0
        while offset < source.size {
            let bytes = try chunk(at: offset, from: source, through: connection)
            hash.add(bytes)
            try onDisk { [offset] () throws(DiskError) in try file.write(bytes, at: offset) }
            offset += Int64(bytes.count)
        }
        let (sha256, hasTrailer) = hash.finish()
        return Download(sha256: sha256, isVerified: hasTrailer)
    }

    private func chunk(
        at offset: Int64,
        from source: TransferCommand.Source,
        through connection: HTTPConnection
    ) throws(OperatorError) -> [UInt8] {
        let origin = "https://\(source.hostName):\(TransferCommand.port)"
        let url = "\(origin)\(TransferCommand.chunkPath)\(offset)"
        let what = "cannot download the snapshot from \(source.hostName)"
        let response: HTTPResponse
        do throws(HTTPError) {
            response = try connection.send(HTTPRequest(.post, url, body: HTTPBody([])))
        } catch {
            throw OperatorError(.state, "\(what): \(error)")
        }
        guard response.status == 200 else {
            throw OperatorError(
                .state,
                "\(what): \(String(decoding: response.body, as: UTF8.self))"
            )
        }
        guard !response.body.isEmpty else {
            throw OperatorError(.state, "\(what): it ends after \(offset) of \(source.size) bytes")
        }
        return response.body
    }
}

extension Disk {
    func readChunk(of path: String, at offset: Int64) throws(DiskError) -> [UInt8] {
        let file = try DirectoryArchive.open(path, on: self)
        defer { file.close() }
        return try file.read(at: offset, count: SnapshotChunk.maxSize)
    }
}
