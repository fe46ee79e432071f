package import Adapters
import Cryptography
import Encoding

extension AgentReport {
    package struct CertificateFiles: Hashable, Sendable, Codable {
        /// The directory that the member's flags must name.
        package var directory: String
        /// As `digest(of:)` computes it; nil if the files cannot be read.
        package var digest: String?

        package init(directory: String, digest: String?) {
            self.directory = directory
            self.digest = digest
        }

        /// Lets the operator compare files without receiving keys. Their order does not matter.
        package static func digest(of files: [CertificateFile]) -> String {
            var hasher = SHA256()
            for file in files.sorted(by: { $0.name < $1.name }) {
                hasher.update(data: Array("\(file.name)\0\(file.content)\0".utf8))
            }
            return hexadecimal(hasher.finalize())
        }
    }
}
