extension String {
    /// A URL without its user, password, query and fragment, any of which may be a secret.
    package var withoutURLSecrets: String {
        let whole = prefix { $0 != "?" && $0 != "#" }
        guard let scheme = whole.firstRange(of: "://") else { return String(whole) }
        let rest = whole[scheme.upperBound...]
        guard let user = rest.prefix(while: { $0 != "/" }).lastIndex(of: "@") else {
            return String(whole)
        }
        return "\(whole[..<scheme.upperBound])\(rest[rest.index(after: user)...])"
    }
}
