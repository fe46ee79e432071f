package import ClusterAPI

/// Keeps the passwords of the etcd users that the operator manages. It is used only while
/// `spec.auth.enabled` or `spec.auth.credentialsSecretRef` is set.
package protocol Passwords: Sendable {
    /// The accounts that the spec asks for, as far as their passwords are known. It writes nothing,
    /// and is called in every reconcile.
    func accounts(for auth: ClusterSpec.Auth) async throws(OperatorError) -> Accounts

    /// Generates the passwords that are missing, and saves them all durably. No password is set in
    /// a cluster, or written to restored data, before this has returned it.
    func save(for auth: ClusterSpec.Auth) async throws(OperatorError) -> [Account]
}

/// An etcd user that has the root role, with its password.
package struct Account: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
    package static let rootName = "root"
    package static let operatorName = "etcd-operator"

    package let name: String
    package let password: String

    package init(name: String, password: String) {
        self.name = name
        self.password = password
    }

    /// Without the password, wherever it is printed.
    package var description: String { name }
    package var customMirror: Mirror { Mirror(self, children: ["name": name]) }
}

extension Account {
    /// bcrypt ignores the rest, and newer etcd releases reject it.
    private static let maxPasswordBytes = 72

    /// Editors and `echo` add a line break, which is not part of the password.
    package static func password(in text: String, field: String) throws(OperatorError) -> String {
        let lines = text.split(whereSeparator: \.isNewline)
        guard lines.count == 1, lines[0].utf8.count <= maxPasswordBytes,
            !lines[0].unicodeScalars.contains(where: { $0.value < 0x20 || $0.value == 0xFFFD })
        else {
            throw OperatorError(
                .refused,
                "\(field) does not hold a usable password",
                remedy: "write one line of 1 to \(maxPasswordBytes) bytes of UTF-8, without "
                    + "control characters"
            )
        }
        return String(lines[0])
    }

    /// Trailing spaces are part of a password, but cannot be seen and are rarely meant.
    package static func warning(about password: String, of user: String) -> String? {
        guard password.last?.isWhitespace == true else { return nil }
        return "the password of \(user) ends with a space, which clients must send too; if that is "
            + "a mistake, remove it from the password's file or Secret"
    }

    /// 192 bits from the system's secure generator, in hexadecimal.
    package static func newPassword() -> String { randomUID() + randomUID() + randomUID() }

    static func looksGenerated(_ password: String) -> Bool {
        password.utf8.count == 48 && password.allSatisfy(\.isHexDigit)
    }
}

package struct Accounts: Hashable, Sendable {
    /// An account whose password is yet to be generated is left out.
    package var known: [Account]
    /// The store has exactly these, and they include root and the operator's user.
    package var areSaved: Bool
    /// Why a password that the spec names is not used. The saved one stays in effect.
    package var problem: String?

    package init(known: [Account], areSaved: Bool, problem: String? = nil) {
        self.known = known
        self.areSaved = areSaved
        self.problem = problem
    }
}
