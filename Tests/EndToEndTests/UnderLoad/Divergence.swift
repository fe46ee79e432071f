import Keyspace
import LMDBStore

/// Removes a key's records from the database of a stopped `etcd-member`, as a bug might. No
/// checksum shows that.
func removeRecords(of key: String, inDataDirectory data: String) throws {
    let backend = try LMDBBackend(directory: data + "/member/store", mapSize: 1 << 30)
    defer { backend.close() }
    var batch = WriteBatch(number: 1)
    try backend.scanOutlines { row, outline in
        if Record.key(in: outline) == Array(key.utf8), let row = RecordKey(row) {
            batch.deletions.append(row)
        }
        return true
    }
    try backend.commit(batch)
}
