package import Controller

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
        guard let bytes, let header = try? JSON.decode(Header.self, from: bytes) else { return nil }
        guard header.format == supportedFormat else {
            throw OperatorError(
                .state,
                "the certificate document \(rawValue) has the unknown format \(header.format)",
                remedy: "run the version of the operator that wrote it"
            )
        }
        return (try? JSON.decode(Envelope<Body>.self, from: bytes))?.body
    }

    func encode(_ body: some Codable) -> [UInt8] {
        JSON.encode(Envelope(format: supportedFormat, body: body), pretty: true)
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
