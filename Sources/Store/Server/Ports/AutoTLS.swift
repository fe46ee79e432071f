import DiskIO
import Logging
import PKI

/// The self-signed certificates of `--auto-tls` and `--peer-auto-tls`, kept where etcd keeps them:
/// `<data-dir>/fixtures/{client,peer}/{cert,key}.pem`.
struct AutoTLS {
    let dataDirectory: String
    let disk: any Disk
    let logger: Logger

    /// Returns the flags with the certificate's files, which it creates if necessary. Flags
    /// without auto-TLS are returned unchanged.
    func complete(_ flags: TLSFlags, for urls: [ListenURL]) throws(Fatal) -> TLSFlags {
        guard let validity = flags.selfSignedValidity else { return flags }
        let directory = "\(dataDirectory)/fixtures/\(flags.side)"
        let certificate = directory + "/cert.pem"
        let key = directory + "/key.pem"
        if try !isUsable(certificate: certificate, key: key) {
            let issued = try Self.issue(for: urls, validity: validity)
            try onDisk { () throws(DiskError) in
                try disk.createDirectory(directory)
                try disk.replace(key, with: Array(issued.key.utf8))
                try disk.replace(certificate, with: Array(issued.certificate.utf8))
            }
            logger.info("created self-signed certificate", metadata: ["path": "\(certificate)"])
        }
        var flags = flags
        flags.useSelfSigned(certificate: certificate, key: key)
        return flags
    }

    /// False also for an expired certificate, and after a crash between writing the two files.
    private func isUsable(certificate: String, key: String) throws(Fatal) -> Bool {
        guard let pem = try read(certificate), let keyPEM = try read(key),
            let parsed = try? Certificate(pem: pem)
        else { return false }
        let now = Int64(WallClock.milliseconds()) / 1_000
        return parsed.matches(key: keyPEM) && now < parsed.notAfter
    }

    private func read(_ path: String) throws(Fatal) -> String? {
        try onDisk { () throws(DiskError) in
            guard try disk.status(path) != nil else { return nil }
            return String(decoding: try disk.read(path), as: UTF8.self)
        }
    }

    private static func issue(
        for urls: [ListenURL],
        validity: Duration
    ) throws(Fatal) -> IssuedCertificate {
        // The name of a socket file need not be a valid DNS name.
        let hosts = Set<String>(urls.map { $0.isUnix ? "localhost" : $0.host })
        do throws(PKIError) {
            return try IssuedCertificate.selfSigned(hosts: hosts.sorted(), validity: validity)
        } catch {
            throw Fatal(
                .configuration,
                "cannot create a self-signed certificate: \(error)",
                remedy: "check the listen URLs, or provide a certificate"
            )
        }
    }
}
