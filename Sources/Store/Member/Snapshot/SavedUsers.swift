package import EtcdProto
import FoundationEssentials
package import Keyspace

/// The users and roles of a keyspace without its other rows.
package final class UsersView: BackendView {
    private let base: any BackendView

    package init(of base: any BackendView) { self.base = base }

    package func scan(
        _ bucket: Bucket,
        from: [UInt8],
        _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) -> Bool
    ) throws(BackendError) {
        if AuthStore.buckets.contains(bucket) { try base.scan(bucket, from: from, body) }
    }

    package func close() { base.close() }
}

extension Delta {
    /// A segment without changes, which replaces the users and roles with those of the view.
    package init(usersOf view: any BackendView) throws(BackendError) {
        var rows: [AuthRow] = []
        for bucket in AuthStore.buckets {
            try view.scan(bucket, from: []) { key, value in
                var row = AuthRow()
                row.bucket = bucket.rawValue
                (row.key, row.value) = (Data([UInt8](copying: key)), Data([UInt8](copying: value)))
                rows.append(row)
                return true
            }
        }
        self.init()
        self.authRows = rows
        self.authRevision = try users()?.store.revision ?? 1
    }

    /// The rows that replace those of the auth buckets, in key order; nil if it has none.
    func users() throws(BackendError) -> (rows: [Bucket: AuthStore.Rows], store: AuthStore)? {
        if self.authRows.isEmpty { return nil }
        var rows: [Bucket: AuthStore.Rows] = [:]
        for row in self.authRows.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            guard let bucket = Bucket(rawValue: row.bucket), AuthStore.buckets.contains(bucket)
            else { throw DeltaRows.corruption("\(row.bucket) is not a bucket of users or roles") }
            rows[bucket, default: []].append((key: Array(row.key), value: Array(row.value)))
        }
        do throws(KeyspaceError) {
            return (rows, try AuthStore(rows: rows))
        } catch {
            throw DeltaRows.corruption("the users and roles are invalid: \(error)")
        }
    }
}
