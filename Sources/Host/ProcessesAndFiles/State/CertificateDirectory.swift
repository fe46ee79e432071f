package import Adapters
package import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO

/// A cluster's `pki/` directory. Only its owner can read it.
///
///     authority.json       CA keys or provided certificates, and the stage of a rotation
///     issued.json          the certificates in use
///     users.json           the serial numbers of users' certificates, and of revoked ones
///     client.crl           the revoked ones, as members read them
///     operator/            tls.pem, ca.crt: for the operator, its jobs and `exec`
///     members/<member>/    server.pem, peer.pem, client-ca.pem, peer-ca.pem, revoked-serials
package struct CertificateDirectory: CertificateStore, CertificateDelivery {
    let path: String
    let disk: any Disk

    private static let maxSize = 16 << 20

    /// The operator's certificate and key, in one file.
    package var operatorIdentity: String { path + "/operator/tls.pem" }
    package var operatorAuthorities: String { path + "/operator/ca.crt" }

    /// The directory that a member's flags name.
    package func directory(of member: String) -> String { "\(path)/members/\(member)" }

    // MARK: - Store

    package func load(_ document: CertificateDocument) async throws(OperatorError) -> [UInt8]? {
        try disk.readIfPresent("\(path)/\(document.rawValue).json", maxSize: Self.maxSize)
    }

    package func save(
        _ bytes: [UInt8],
        as document: CertificateDocument
    ) async throws(OperatorError) {
        try write(bytes, to: "\(path)/\(document.rawValue).json")
    }

    package func read(
        _ source: ClusterSpec.TLS.Source
    ) async throws(OperatorError) -> CertificateBundle {
        guard let directory = source.directory else {
            throw OperatorError(.refused, "each entry of spec.tls.provided needs a directory")
        }
        func text(_ name: String) throws(OperatorError) -> String {
            try disk.readText("\(directory)/\(name)", maxSize: 1 << 20)
        }
        try checkSecret(directory + "/tls.key")
        return CertificateBundle(
            certificate: try text("tls.crt"),
            key: try text("tls.key"),
            authorities: try text("ca.crt")
        )
    }

    // MARK: - Delivery

    package func publish(_ clients: ClientCertificates) async throws(OperatorError) {
        try write(Array(clients.authorities.utf8), to: operatorAuthorities)
        try write(Array(clients.operator.combined.utf8), to: operatorIdentity)
    }

    package func deliver(
        _ files: [CertificateFile],
        to member: ClusterRecord.Member
    ) async throws(OperatorError) -> String? {
        try store(files, for: member.name)
        return nil
    }

    package func store(_ files: [CertificateFile], for member: String) throws(OperatorError) {
        for file in files {
            if file.name == RevocationList.fileName {
                try write(RevocationList(text: file.content).der, to: revocationListPath)
            }
            try write(Array(file.content.utf8), to: "\(directory(of: member))/\(file.name)")
        }
    }

    package func removeFiles(besides members: [String]) async throws(OperatorError) {
        let parent = path + "/members"
        try onDisk { () throws(DiskError) in
            guard try disk.status(parent) != nil else { return }
            for name in try disk.list(parent) where !members.contains(name) {
                try disk.removeAll(directory(of: name))
            }
        }
    }

    // MARK: - Revocation

    /// etcd reads this file for each connection, and refuses every client while it is missing. So
    /// it is never removed, and is outside the member's directory, from which an agent removes the
    /// files that an operator of 0.5.0 does not send.
    private var revocationListPath: String { path + "/client.crl" }

    /// Whether `client.crl` matches the list among a member's files, if they have one.
    package func hasRevocationList(of files: [CertificateFile]) -> Bool {
        guard let file = files.first(where: { $0.name == RevocationList.fileName }) else {
            return true
        }
        let stored: [UInt8]? = try? disk.read(revocationListPath, maxSize: Self.maxSize)
        return stored == RevocationList(text: file.content).der
    }

    /// Writes `client.crl` for a member that is about to start, and returns the flag that names it.
    /// Without a list, the member starts without the flag. The flag is never recorded, so it causes
    /// no rollout, and never reaches an agent that does not write the file.
    package func prepareRevocationList(for member: String, arguments: [String]) -> [String] {
        let source = "\(directory(of: member))/\(RevocationList.fileName)"
        guard arguments.contains(where: { $0.hasPrefix("--trusted-ca-file=") }),
            let bytes = try? disk.read(source, maxSize: Self.maxSize)
        else { return [] }
        let list = RevocationList(text: String(decoding: bytes, as: UTF8.self))
        do throws(OperatorError) {
            try write(list.der, to: revocationListPath)
        } catch {
            return []
        }
        return ["--client-crl-file=\(revocationListPath)"]
    }

    // MARK: - Files

    /// Replaces the file by a rename, unless it has this content already.
    private func write(_ bytes: [UInt8], to file: String) throws(OperatorError) {
        if (try? disk.read(file, maxSize: Self.maxSize)) == bytes { return }
        try onDisk { () throws(DiskError) in
            try disk.createDirectory(file.parent)
            try disk.replace(file, with: bytes)
        }
    }
}

extension ClusterDirectory {
    package var certificates: CertificateDirectory {
        CertificateDirectory(path: path + "/pki", disk: disk)
    }
}
