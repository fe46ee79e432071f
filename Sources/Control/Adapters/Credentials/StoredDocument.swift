package import Controller
import Essentials

/// The JSON envelope of a `CertificateDocument`.
private struct Envelope<Body: Codable>: Codable {
    let format: Int
    let body: Body
}

private struct Header: Decodable {
    let format: Int
}

private let supportedFormat = 1

extension CertificateDocument {
    /// Nil if the document is absent or damaged. One of another format must not be overwritten, so
    /// that throws.
    func decode<Body: Codable>(_ bytes: [UInt8]?) throws(OperatorError) -> Body? {
        guard let bytes, let header = try? JSONDecoder().decode(Header.self, from: Data(bytes))
        else { return nil }
        guard header.format == supportedFormat else {
            throw OperatorError(
                .state,
                "the certificate document \(rawValue) has the unknown format \(header.format)",
                remedy: "run the version of the operator that wrote it"
            )
        }
        return (try? JSONDecoder().decode(Envelope<Body>.self, from: Data(bytes)))?.body
    }

    func encode<Body: Codable>(_ body: Body) throws(OperatorError) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .prettyPrinted, .withoutEscapingSlashes]
        do {
            return Array(try encoder.encode(Envelope(format: supportedFormat, body: body)))
        } catch {
            throw OperatorError(.state, "cannot encode the certificate document \(rawValue)")
        }
    }
}

extension CertificateStore {
    /// The last issued client certificates; nil if none were issued.
    package func clientCertificates() async throws(OperatorError) -> ClientCertificates? {
        let bytes = try await load(.issued)
        let issued: IssuedCertificates? = try CertificateDocument.issued.decode(bytes)
        return issued?.clients
    }
}
