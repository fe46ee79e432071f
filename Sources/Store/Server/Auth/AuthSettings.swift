import DiskIO

struct AuthSettings: Sendable {
    enum Tokens: Sendable {
        case simple
        case jwt(JWTSigner)
        /// Only certificates identify users.
        case disabled
    }

    let tokens: Tokens
    let simpleTokenSeconds: Int
    let bcryptCost: Int
    let warnings: [String]

    /// Also reads the JWT keys, so that errors are reported before the data directory is touched.
    init(_ flags: FlagParser, workingDirectory: String) throws(Fatal) {
        var warnings: [String] = []
        let seconds = UInt64(flags.value("auth-token-ttl")) ?? 0
        simpleTokenSeconds = seconds == 0 ? 300 : Int(UInt32(clamping: seconds))
        let cost = Int(flags.value("bcrypt-cost")) ?? 0
        bcryptCost = Bcrypt.costs.contains(cost) ? cost : Bcrypt.defaultCost
        if !Bcrypt.costs.contains(cost) {
            warnings.append("--bcrypt-cost must be between 4 and 31; using \(Bcrypt.defaultCost)")
        }
        let text = flags.value("auth-token")
        let parts = text.split(separator: ",", omittingEmptySubsequences: false)
        let options = try Self.options(parts.dropFirst())
        switch parts[0] {
        case "simple": tokens = .simple
        case "": tokens = .disabled
        case "jwt":
            tokens = .jwt(try Self.signer(options, workingDirectory))
            for name in options.keys.sorted() where !Self.jwtOptions.contains(name) {
                warnings.append("--auth-token: ignored unknown JWT option \(name)")
            }
        default: throw Self.invalid("unknown token type \"\(parts[0])\"")
        }
        self.warnings = warnings
    }

    private static let jwtOptions = ["sign-method", "priv-key", "pub-key", "ttl"]

    private static func options(_ parts: ArraySlice<Substring>) throws(Fatal) -> [String: String] {
        var options: [String: String] = [:]
        for part in parts {
            let pair = part.split(separator: "=", omittingEmptySubsequences: false)
            guard pair.count == 2 else { throw invalid("option \"\(part)\" is not name=value") }
            guard options.updateValue(String(pair[1]), forKey: String(pair[0])) == nil else {
                throw invalid("option \(pair[0]) is given twice")
            }
        }
        return options
    }

    private static func signer(
        _ options: [String: String],
        _ workingDirectory: String
    ) throws(Fatal) -> JWTSigner {
        let ttl = options["ttl"] ?? ""
        guard let nanoseconds = FlagValue.nanoseconds(ttl.isEmpty ? "5m" : ttl) else {
            throw invalid("ttl \"\(ttl)\" is not a duration such as 10m")
        }
        return try JWTSigner(
            algorithm: options["sign-method"] ?? "",
            privateKey: try key(at: options["priv-key"] ?? "", workingDirectory),
            publicKey: try key(at: options["pub-key"] ?? "", workingDirectory),
            ttlNanoseconds: nanoseconds
        )
    }

    private static func key(at path: String, _ workingDirectory: String) throws(Fatal) -> [UInt8] {
        guard !path.isEmpty else { return [] }
        let absolute = path.hasPrefix("/") ? path : "\(workingDirectory)/\(path)"
        do throws(DiskError) {
            return try readInputFile(absolute, maxSize: 1 << 20)
        } catch {
            throw invalid("\(error)")
        }
    }

    static func invalid(_ problem: String) -> Fatal {
        Fatal(
            .configuration,
            "invalid --auth-token: \(problem)",
            remedy: "use simple, or jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m"
        )
    }
}
