internal import Keyspace

/// A named table of LMDB. Its number is part of every row's checksum, and must never change.
enum Table: Int, CaseIterable {
    case key, meta, lease, alarm, cluster, members, membersRemoved, auth, authUsers, authRoles
    case manifest

    /// Those that hold etcd's buckets.
    static let ofBuckets = Array(allCases.dropLast())

    init(_ bucket: Bucket) {
        self =
            switch bucket {
            case .key: .key
            case .meta: .meta
            case .lease: .lease
            case .alarm: .alarm
            case .cluster: .cluster
            case .members: .members
            case .membersRemoved: .membersRemoved
            case .auth: .auth
            case .authUsers: .authUsers
            case .authRoles: .authRoles
            }
    }

    var name: String { Bucket.allCases.first { Table($0) == self }?.rawValue ?? "manifest" }
}
