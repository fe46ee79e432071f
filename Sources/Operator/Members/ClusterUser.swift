import ClusterAPI
import EtcdClient
import Storage

extension ClusterDirectory {
    /// Who the operator is to members that ask for a name: what `spec.auth.credentialsFile` says at
    /// this moment. Nil where the spec names no file.
    func user() throws(OperatorError) -> EtcdUser? {
        guard let path = try resource()?.spec.auth.credentialsFile else { return nil }
        try checkSecret(path)
        let bytes = try onDisk { () throws(DiskError) in
            try FileDisk().read(path, maxSize: 64 << 10)
        }
        let lines = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
        guard lines.count == 1, let user = EtcdUser(parsing: lines[0]) else {
            throw OperatorError(
                .refused,
                "the credentials file must contain one line with a user name and password",
                at: path,
                remedy: "use the format NAME:PASSWORD, as for `etcdctl --user`"
            )
        }
        return user
    }

    /// The same as `ETCDCTL_USER` has it.
    package func etcdctlUser() throws(OperatorError) -> String? {
        try user().map { "\($0.name):\($0.password)" }
    }
}
