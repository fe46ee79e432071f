import Adapters
package import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO

/// A cluster's `users/`, which only its owner can read:
///
///     resources.json           the declared users with their statuses; safe to lose
///     <user>.credentials.json  what `credentials --user` writes, by the etcd user's name
package struct UserDirectory: UserStore {
    let path: String
    let disk: any Disk

    package func resources() throws(OperatorError) -> [UserResource] {
        try StateFile.load([UserResource].self, at: path + "/resources.json", on: disk) ?? []
    }

    package func endpoints(of record: ClusterRecord) -> [String] { record.voters.map(\.clientURL) }

    package func password(of user: UserResource) throws(OperatorError) -> String {
        guard let file = user.spec.password.file else {
            throw OperatorError(.refused, "spec.password needs a file")
        }
        return try readSecret(file)
    }

    package func credentials(of user: UserResource) throws(OperatorError) -> UserCredentials? {
        try StateFile.load(UserCredentials.self, at: credentialsPath(user.name), on: disk)
    }

    package func save(_ credentials: UserCredentials, of user: UserResource) throws(OperatorError) {
        try write(StateFile.encode(credentials), to: credentialsPath(user.name))
    }

    package func removeCredentials(of user: String) throws(OperatorError) {
        // The name comes from a role in etcd, which anyone with root may have created.
        guard TextRule.label(maxLength: 63).accepts(user) else { return }
        try onDisk { () throws(DiskError) in try disk.removeAll(credentialsPath(user)) }
    }

    package func publish(_ users: [UserResource]) throws(OperatorError) {
        // An unreadable file is rewritten.
        if users == (try? resources()) { return }
        try write(StateFile.encode(users), to: path + "/resources.json")
    }

    private func credentialsPath(_ user: String) -> String { "\(path)/\(user).credentials.json" }

    private func write(_ bytes: [UInt8], to file: String) throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.createDirectory(path)
            try disk.replace(file, with: bytes)
        }
    }
}

extension ClusterDirectory {
    package var users: UserDirectory { UserDirectory(path: path + "/users", disk: disk) }
}

extension StateDirectory {
    /// The declared users of all clusters, sorted by name. A cluster whose file cannot be read is
    /// reported to the callback and skipped.
    package func users(
        telling trouble: (ClusterName, OperatorError) -> Void
    ) throws(OperatorError) -> [UserResource] {
        var found: [UserResource] = []
        for name in try clusters() {
            do throws(OperatorError) {
                found += try cluster(name).users.resources()
            } catch {
                trouble(name, error)
            }
        }
        return found.sorted { $0.metadata.clusterName < $1.metadata.clusterName }
    }
}
