extension FlagTable {
    static let clientHTTP: [Flag] = [
        Flag("enable-grpc-gateway", .boolean, "true", "Serve the JSON gateway under /v3."),
        Flag("cors", .text, "*", "Comma-separated origins allowed by CORS; empty or * allows all."),
        Flag(
            "host-whitelist",
            .text,
            "*",
            "Comma-separated host names accepted in plaintext HTTP requests; empty or * allows all."
        ),
    ]
}

/// The HTTP settings of the client port: the JSON gateway, CORS origins and allowed host names.
struct HTTPSettings: Sendable {
    let servesGateway: Bool
    /// Nil allows all.
    let allowedOrigins: Set<String>?
    let allowedHosts: Set<String>?

    init(_ flags: FlagParser) {
        servesGateway = flags.isOn("enable-grpc-gateway")
        allowedOrigins = Self.allowList(flags.value("cors"))
        allowedHosts = Self.allowList(flags.value("host-whitelist"))
    }

    private static func allowList(_ text: String) -> Set<String>? {
        let names = text.split { $0 == "," || $0 == " " }.map(String.init)
        return names.isEmpty || names.contains("*") ? nil : Set(names)
    }
}
