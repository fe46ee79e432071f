/// Rebuilds lease attachments while the `key` bucket is scanned at startup.
///
/// It remembers each key's newest row that has a lease. Once the index is complete, the key is
/// attached if it is live and that row is its latest. Rows without a lease cost nothing.
struct LeaseAttachmentLoader {
    private struct Candidate {
        let lease: Int64
        let revision: Revision
    }

    private var newest: [[UInt8]: Candidate] = [:]

    /// Records a row. Rows must arrive in revision order.
    mutating func note(_ key: Span<UInt8>, lease: Int64, at revision: Revision) {
        guard lease != 0 else { return }
        newest[[UInt8](copying: key)] = Candidate(lease: lease, revision: revision)
    }

    /// Attaches the keys in arbitrary order, which is safe because readers use `sortedKeys`.
    func move(to leases: inout LeaseTable, _ index: KeyIndex) {
        for (key, candidate) in newest {
            guard let history = index.history(key.span), history.isLive,
                history.modified.revision == candidate.revision
            else { continue }
            leases.attach(key, to: candidate.lease)
        }
    }
}
