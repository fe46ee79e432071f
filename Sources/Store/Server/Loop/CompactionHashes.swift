import Keyspace
import Logging
import Member

/// The checksums of the last compactions, to be compared with other members'.
struct CompactionHashes {
    /// Sorted by revision. Keeps as many as etcd does.
    private(set) var all: [KeyspaceHash] = []
    var isUnderWay = false
    private static let most = 10

    subscript(revision: Int64) -> KeyspaceHash? {
        all.first { $0.hashedRevision == revision }
    }

    mutating func add(_ hash: KeyspaceHash) {
        all.append(hash)
        all.sort { $0.hashedRevision < $1.hashedRevision }
        if all.count > Self.most { all.removeFirst() }
    }
}

extension MemberLoop {
    /// Starts hashing the next scheduled compaction, which deletes no rows until the hash has its
    /// view.
    func hashCompaction() {
        let keyspace = member.keyspace
        guard !compactionHashes.isUnderWay, let due = keyspace.compactionToHash else { return }
        let hash = HashWalkBox(HashWalk(compaction: due), keyspace)
        compactionHashes.isUnderWay = views.take {
            self.perform { self.continueCompactionHash(hash) }
        }
    }

    private func continueCompactionHash(_ hash: HashWalkBox) {
        func end() {
            compactionHashes.isUnderWay = false
            views.release()
        }
        // A snapshot has replaced the keyspace.
        guard hash.keyspace === member.keyspace else { return end() }
        let job: HashJob?
        do throws(EtcdError) {
            job = try hash.walk.step(hash.keyspace, keys: Self.keysPerSlice)
        } catch {
            fatalError("cannot read the revision of a scheduled compaction: \(error)")
        }
        guard let job else { return perform { self.continueCompactionHash(hash) } }
        readView({ view throws(BackendError) in try job.run(on: view) }) { result in
            end()
            guard case .success(let hash) = result else { return }
            self.compactionHashes.add(hash)
            self.logger.info(
                "computed compaction hash",
                metadata: [
                    "revision": "\(hash.hashedRevision)", "hash": "\(hash.hash)",
                    "compacted before": "\(hash.compactRevision)",
                ]
            )
            self.wake()
        }
        // The view is open, so the compaction may now delete rows.
        hash.keyspace.compactionHashBegan()
        wake()
    }
}
