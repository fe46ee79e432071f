import Adapters
import AgentProtocol
import Controller
import DiskIO
import ProcessesAndFiles

/// The certificates are on the volume rather than in memory, so that the agent can restart its
/// member without an operator even after the node has rebooted.
extension AgentVolume {
    var certificatesPath: String { directory.certificates.directory(of: member) }

    var certificateFiles: AgentReport.CertificateFiles {
        // If the files are unreadable, the operator sends them again, and that command reports the
        // error.
        var files: [CertificateFile]? = try? readCertificates()
        if !directory.certificates.hasRevocationList(of: files ?? []) { files = nil }
        let digest: String? = files.map { AgentReport.CertificateFiles.digest(of: $0) }
        return AgentReport.CertificateFiles(directory: certificatesPath, digest: digest)
    }

    /// The flag for the list of revoked certificates; empty if the member has none.
    func prepareRevocationList(arguments: [String]) -> [String] {
        directory.certificates.prepareRevocationList(for: member, arguments: arguments)
    }

    /// Replaces all certificate files. Each is written atomically, in the order given.
    func replaceCertificates(with files: [CertificateFile]) throws(OperatorError) {
        if let file = files.first(where: { $0.name.contains("/") }) {
            throw OperatorError(.refused, "\(file.name) is not the name of a certificate file")
        }
        try directory.certificates.store(files, for: member)
        try onDisk { () throws(DiskError) in
            for name in try certificateNames() where !files.contains(where: { $0.name == name }) {
                try directory.disk.removeAll("\(certificatesPath)/\(name)")
            }
        }
    }

    private func certificateNames() throws(DiskError) -> [String] {
        guard try directory.disk.status(certificatesPath) != nil else { return [] }
        return try directory.disk.list(certificatesPath)
    }

    private func readCertificates() throws(DiskError) -> [CertificateFile] {
        var files: [CertificateFile] = []
        for name in try certificateNames() {
            let bytes = try directory.disk.read("\(certificatesPath)/\(name)", maxSize: 4 << 20)
            let content = String(decoding: bytes, as: UTF8.self)
            files.append(CertificateFile(name: name, content: content))
        }
        return files
    }
}
