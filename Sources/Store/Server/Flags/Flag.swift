package struct Flag: Sendable {
    /// The syntax of the value.
    package enum Kind: Sendable {
        case text
        /// Any spelling that Go's `strconv.ParseBool` accepts; the flag alone means true.
        case boolean
        case unsigned
        case signed
        /// Go's notation, such as `1h30m`.
        case duration
        /// URLs of the form `http://host:port`, comma-separated.
        case urls
        case oneOf([String])
    }

    /// How etcd-member treats the flag.
    package enum Effect: Sendable {
        case supported
        /// Accepted so that existing manifests work, but ignored.
        case none
        /// Not implemented, but a member serves without it, so turning it on gets a warning.
        case lacking(because: String)
        /// Not implemented, so values other than these and the default are rejected.
        case refused(unless: [String], because: String)
    }

    package let name: String
    package let kind: Kind
    package let fallback: String
    package let effect: Effect
    /// One sentence for `--help`.
    package let meaning: String
    package let shorthand: String?

    package init(
        _ name: String,
        _ kind: Kind,
        _ fallback: String,
        _ meaning: String,
        effect: Effect = .supported,
        shorthand: String? = nil
    ) {
        self.name = name
        self.kind = kind
        self.fallback = fallback
        self.effect = effect
        self.shorthand = shorthand
        self.meaning = meaning
    }

    /// The environment variable of the flag: `data-dir` is `ETCD_DATA_DIR`.
    package var variable: String {
        "ETCD_" + String(name.map { $0 == "-" ? "_" : $0 }).uppercased()
    }
}
