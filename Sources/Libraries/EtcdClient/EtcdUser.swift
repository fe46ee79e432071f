/// Who a client is to members that ask for a name, as with `etcdctl auth enable`.
package struct EtcdUser: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
    package let name: String
    package let password: String
    /// `NAME:PASSWORD` before white space was removed, tried second: a password may contain it.
    package var untrimmedLine: String?

    package init(name: String, password: String) {
        self.name = name
        self.password = password
    }

    /// `NAME:PASSWORD`, as `etcdctl --user` takes it. Nil where one of the two is missing.
    package init?(parsing text: some StringProtocol) {
        guard let colon = text.firstIndex(of: ":") else { return nil }
        name = String(text[..<colon])
        password = String(text[text.index(after: colon)...])
        if name.isEmpty || password.isEmpty { return nil }
    }

    /// Without the password, wherever it is printed.
    package var description: String { name }
    package var customMirror: Mirror { Mirror(self, children: ["name": name]) }

    /// Finds out who the client is each time a member asks for it, since passwords change. Nil:
    /// nobody in particular. What it throws is the reason why the member was not asked.
    package typealias Source = @Sendable () throws -> EtcdUser?
}
