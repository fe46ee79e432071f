/// The credentials for a cluster that has authentication enabled.
package struct EtcdUser: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
    package let name: String
    package let password: String
    /// `NAME:PASSWORD` before white space was removed, tried second: a password may contain it.
    package var untrimmedLine: String?

    package init(name: String, password: String) {
        self.name = name
        self.password = password
    }

    /// Parses `NAME:PASSWORD`, as `etcdctl --user` does. Nil if either part is empty.
    package init?(parsing text: some StringProtocol) {
        guard let colon = text.firstIndex(of: ":") else { return nil }
        name = String(text[..<colon])
        password = String(text[text.index(after: colon)...])
        if name.isEmpty || password.isEmpty { return nil }
    }

    /// Omits the password.
    package var description: String { name }
    package var customMirror: Mirror { Mirror(self, children: ["name": name]) }

    /// Returns the credentials, or nil for an anonymous client. Called for each login, because
    /// passwords change. A thrown error fails the request.
    package typealias Source = @Sendable () throws -> EtcdUser?
}
