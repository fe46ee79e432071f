extension Keyspace {
    /// The hash of all rows up to a revision (0 for the current one), used to compare members. It
    /// equals etcd's for the same history and compactions.
    ///
    /// It covers the word `key`, then each row's key and value in order. At or below the compacted
    /// revision, only rows that are their key's live version at `revision` are hashed; if no key is
    /// live there, the rows that survive the compaction are. A tombstone at the compacted revision
    /// is never hashed, because older etcd versions delete it. The result therefore does not depend
    /// on how many compacted rows have been deleted so far.
    ///
    /// This reads everything at once; use `HashWalk` to avoid blocking the member loop.
    package func hashKV(at requested: Int64) throws(EtcdError) -> KeyspaceHash {
        var walk = try HashWalk(self, at: requested)
        guard let job = try walk.step(self, keys: .max) else {
            fatalError("unlimited index scan did not finish")
        }
        do throws(BackendError) {
            return try job.run { body throws(BackendError) in
                try backend.scan(.key, from: [], body)
            }
        } catch {
            fatalError("cannot read the rows to hash: \(error)")
        }
    }
}
