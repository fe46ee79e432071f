package import Adapters
import ClusterAPI
import ClusterModel
package import Controller
package import EtcdClient
package import NIOCore
import NIOPosix

extension ClusterDirectory {
    /// The user that the operator logs in as: the one in `spec.auth.credentialsFile`, or else its
    /// own. Nil if there is neither. Both are reread each time.
    package func user() throws(OperatorError) -> EtcdUser? {
        if let path = try resourceWithoutStatus()?.spec.auth.credentialsFile {
            return try etcdUser(at: path)
        }
        return try passwords.users().map { EtcdUser($0.operator) }
    }

    /// The value for `ETCDCTL_USER`. etcdctl tries only one password, so white space around it is
    /// kept if a member confirms that it belongs to the password.
    package func etcdctlUser(at endpoints: [String]) async throws(OperatorError) -> String? {
        guard let user = try user() else { return nil }
        if let line = user.untrimmedLine, let exact = EtcdUser(parsing: line) {
            let group = MultiThreadedEventLoopGroup.singleton
            for url in endpoints {
                let client = access.anonymous.client(of: url, group: group)
                let isAccepted = await client.accepts(exact, timeout: .seconds(2))
                await client.close()
                if isAccepted { return line }
            }
        }
        return "\(user.name):\(user.password)"
    }
}

func etcdUser(at path: String) throws(OperatorError) -> EtcdUser {
    guard let user = etcdUser(inFile: Array(try readSecret(path).utf8)) else {
        throw OperatorError(
            .refused,
            "the credentials file must contain one line with a user name and password",
            at: path,
            remedy: "use the format NAME:PASSWORD, as for `etcdctl --user`"
        )
    }
    return user
}

extension EtcdMembers {
    /// Connects to a cluster's members with the credentials and TLS settings that its spec selects.
    package convenience init(of cluster: ClusterDirectory, group: any EventLoopGroup) {
        self.init(group: group, access: cluster.access)
        // The caller has read the record already, and reports one that is unreadable.
        if (try? cluster.record())?.isExternal == true { restrictToReads() }
    }
}
