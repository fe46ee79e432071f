/// A command that can touch any number of keys. It is applied in slices, between which its member
/// sends heartbeats, renews leases and serves reads.
protocol SlicedCommand: AnyObject {
    /// Whether it can still fail after it has changed keys.
    var mayRollBack: Bool { get }

    /// Returns nil when `work`, a number of keys, is used up before the command has finished,
    /// or when the transaction pauses for a prefetch.
    func step(
        _ keyspace: Keyspace,
        _ transaction: inout Transaction,
        work: inout Int
    ) throws(EtcdError) -> ApplyResponse?
}

extension SlicedCommand {
    var mayRollBack: Bool { false }
}

/// Reading this many bytes of records counts as much work as one key.
let bytesPerKeyOfWork = 256

/// The entry that a keyspace has begun to apply.
final class UnfinishedEntry {
    let command: any SlicedCommand
    var transaction: Transaction
    /// The size of the open batch before the entry.
    let openBytes: Int
    var reportedChanges = 0

    init(_ command: any SlicedCommand, _ transaction: Transaction, openBytes: Int) {
        self.command = command
        self.transaction = transaction
        self.openBytes = openBytes
    }
}
