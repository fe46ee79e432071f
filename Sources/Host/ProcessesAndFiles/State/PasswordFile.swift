package import Adapters
package import ClusterAPI
package import Controller
import DiskIO
import EtcdClient

/// A cluster's `passwords` file, which holds its `RootUsers`. Only its owner can read it.
package struct PasswordFile: PasswordStore {
    package let path: String
    let disk: any Disk

    /// Nil if the file is absent or damaged.
    package func users() throws(OperatorError) -> RootUsers? {
        try content().flatMap { RootUsers(file: $0) }
    }

    package func loadUsers() async throws(OperatorError) -> [UInt8]? { try content() }

    package func save(_ users: RootUsers) async throws(OperatorError) {
        try onDisk { () throws(DiskError) in try disk.replace(path, with: users.file) }
    }

    package func read(
        _ source: ClusterSpec.Auth.RootPassword
    ) async throws(OperatorError) -> String {
        guard let file = source.file else {
            throw OperatorError(.refused, "spec.auth.rootPassword needs a file")
        }
        return try readSecret(file)
    }

    package func credentials(inFile path: String) async throws(OperatorError) -> Account {
        let user = try etcdUser(at: path)
        return Account(name: user.name, password: user.password)
    }

    private func content() throws(OperatorError) -> [UInt8]? {
        try disk.readIfPresent(path, maxSize: 1 << 20)
    }
}

extension ClusterDirectory {
    package var passwords: PasswordFile { PasswordFile(path: path + "/passwords", disk: disk) }
}
