import Raft

/// One machine of the Raft-only simulation: a disk, a state machine and, while running, a node.
///
/// The state machine is an in-memory hash chain over all applied entries. Only occasional snapshots
/// and the log after them are durable.
final class CoreMachine {
    let id: NodeID
    let name: String
    /// The durable log, which the running node reads.
    let store: MemoryLog
    var node: RaftNode?

    // The state machine.
    var applied = LogIndex.zero
    var appliedTerm = Term.zero
    var chain: UInt64 = 0
    var confState = ConfState()
    /// Entries up to here are part of a snapshot that is being installed.
    var skipUpTo = LogIndex.zero

    // The storage threads.
    var appends: [Message] = []
    var isAppending = false
    var applies: [Message] = []
    var isApplying = false
    var isTurnPlanned = false

    init(_ id: NodeID, name: String, snapshot: Snapshot, hardState: HardState) {
        self.id = id
        self.name = name
        store = MemoryLog(snapshot: snapshot, hardState: hardState)
    }

    var isRunning: Bool { node != nil }

    var durable: DurableState {
        DurableState(
            term: store.hardState.term,
            vote: store.hardState.vote,
            lastIndex: store.lastIndex
        )
    }

    /// Whether the disk has this entry, in the log or covered by the snapshot.
    func has(_ index: LogIndex, _ term: Term) -> Bool {
        if index < store.firstIndex { return index <= store.snapshot.index }
        return (try? store.term(at: index)) == term
    }

    /// Like a member, it does not act in a configuration that it could forget.
    func mayApply(_ message: Message) -> Bool {
        message.entries.allSatisfy { $0.confChange == nil || has($0.index, $0.term) }
    }

    /// Resets the state machine to the latest snapshot.
    func restoreState() {
        load(store.snapshot)
        skipUpTo = .zero
        appends = []
        applies = []
        isAppending = false
        isApplying = false
        isTurnPlanned = false
    }

    /// Performs the writes of a `.storageAppend` message.
    func persist(_ message: Message) {
        if let snapshot = message.snapshot, (try? store.apply(snapshot)) != nil { load(snapshot) }
        store.append(message.entries)
        let state = HardState(term: message.term, vote: message.vote, commit: message.commit)
        if state != HardState() { store.hardState = state }
    }

    private func load(_ snapshot: Snapshot) {
        (applied, appliedTerm) = (snapshot.index, snapshot.term)
        chain = Self.number(snapshot.data)
        confState = snapshot.confState
    }

    var currentSnapshot: Snapshot {
        Snapshot(data: Self.bytes(chain), confState: confState, index: applied, term: appliedTerm)
    }

    /// Saves a snapshot and compacts the log, keeping the last `entries` entries.
    func saveSnapshot(keeping entries: UInt64, forgetting: Bool) -> Bool {
        guard has(applied, appliedTerm) else { return false }
        let state = forgetting ? store.snapshot.confState : confState
        let data = Self.bytes(chain)
        let saved: Void? = try? store.createSnapshot(
            index: applied,
            confState: state,
            data: data
        )
        guard saved != nil else { return false }
        if applied.rawValue > entries { try? store.compact(to: applied - entries) }
        return true
    }

    static func bytes(_ number: UInt64) -> [UInt8] {
        (0..<8).map { UInt8(truncatingIfNeeded: number >> (8 * $0)) }
    }

    static func number(_ bytes: [UInt8]) -> UInt64 {
        bytes.reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }

    static func link(_ chain: UInt64, _ entry: Entry) -> UInt64 {
        var hash = chain ^ 0xCBF2_9CE4_8422_2325
        for number in [entry.index.rawValue, entry.term.rawValue, entry.kind.rawValue] {
            hash = (hash ^ number) &* 0x0000_0100_0000_01B3
        }
        for byte in entry.data { hash = (hash ^ UInt64(byte)) &* 0x0000_0100_0000_01B3 }
        return hash
    }
}
