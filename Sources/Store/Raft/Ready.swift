/// What one turn leaves to be done, in the order of its fields:
///
/// 1. `softState`, `readStates`: for information only.
/// 2. `hardState`, `entries` and `snapshot` go to disk, synced if `mustSync`, and into the
///    `MemoryLog`; the state machine is replaced by the snapshot.
/// 3. `committedEntries` are applied, configuration changes by `RaftNode.apply`.
/// 4. `messages` are sent.
///
/// In synchronous mode `messages` must wait until 2 is done, and `RaftNode.advance` ends the turn.
/// With asynchronous storage they are sent at once; the work of 2 and 3 is in two of them, to
/// `.localAppendThread` and `.localApplyThread`, each with `responses` that are delivered, to other
/// nodes and to this one, when it is done. Each thread works in the order of its messages. Requests
/// for votes are the exception: they too must wait until the work of the append message that comes
/// with them is done, or a candidate that loses power could be elected twice in one term.
package struct Ready: ~Copyable {
    /// Non-nil when it has changed.
    package let softState: SoftState?
    package let readStates: [ReadState]
    /// Non-nil when it has changed.
    package let hardState: HardState?
    package let entries: [Entry]
    package let snapshot: Snapshot?
    package let committedEntries: [Entry]
    package let messages: [Message]
    /// There are entries, or the term or the vote has changed. A new commit index alone may be
    /// lost.
    package let mustSync: Bool
    fileprivate let number: UInt64
}

extension RaftNode {
    /// The state reported by the last `Ready`, and the messages that its `advance` will process.
    struct LastReady {
        var softState = SoftState(leader: .none, role: .follower)
        var hardState = HardState()
        fileprivate var number: UInt64 = 0
        fileprivate var isOpen = false
        fileprivate var steps: [Message] = []
    }

    /// Whether unstable entries may be handed out to be applied. In synchronous mode they are
    /// written before they are applied.
    private var allowsUnstable: Bool {
        !configuration.asyncStorageWrites || configuration.appliesUnstable
    }

    /// Whether `ready()` would return something.
    package var hasReady: Bool {
        !messages.isEmpty || !messagesAfterAppend.isEmpty || !readStates.isEmpty
            || !log.unstable.nextEntries.isEmpty || log.unstable.nextSnapshot != nil
            || log.hasCommittedEntries(allowUnstable: allowsUnstable)
            || softState != accepted.softState || hardState != accepted.hardState
    }

    /// Takes the pending work; nil if there is none.
    package mutating func ready() -> Ready? {
        guard hasReady else { return nil }
        invariant(!accepted.isOpen, "ready() called before the previous Ready was advanced")
        let entries = Array(log.unstable.nextEntries)
        let committed = log.committedEntries(allowUnstable: allowsUnstable)
        let snapshot = log.unstable.nextSnapshot
        let soft = softState == accepted.softState ? nil : softState
        let hard = hardState == accepted.hardState ? nil : hardState
        let mustSync =
            !entries.isEmpty
            || hard.map { hard in
                hard.term != accepted.hardState.term || hard.vote != accepted.hardState.vote
            } ?? false

        var out = messages
        messages = []
        if configuration.asyncStorageWrites {
            addStorageMessages(entries, hard, snapshot, committed, to: &out)
        } else {
            scheduleSteps(snapshot: snapshot, committed: committed)
            out += messagesAfterAppend.filter { $0.to != id }
            accepted.isOpen = true
        }
        messagesAfterAppend = []
        let reads = readStates
        readStates = []
        accepted.softState = softState
        accepted.hardState = hardState
        accepted.number += 1
        log.acceptUnstable()
        if let last = committed.last {
            log.acceptApplying(
                last.index,
                size: committed.encodedSize,
                allowUnstable: allowsUnstable
            )
        }
        return Ready(
            softState: soft,
            readStates: reads,
            hardState: hard,
            entries: entries,
            snapshot: snapshot,
            committedEntries: committed,
            messages: out,
            mustSync: mustSync,
            number: accepted.number
        )
    }

    /// Reports that all work in `ready` is done. For synchronous mode only.
    package mutating func advance(_ ready: consuming Ready) {
        invariant(
            !configuration.asyncStorageWrites,
            "advance() must not be called with asynchronous storage"
        )
        invariant(
            accepted.isOpen && ready.number == accepted.number,
            """
            advance() called for Ready \(ready.number), which is not open (latest: \
            \(accepted.number))
            """
        )
        accepted.isOpen = false
        let steps = accepted.steps
        accepted.steps = []
        for step in steps {
            let outcome = Result { () throws(ProposalDropped) in try handle(step) }
            if case .failure(let error) = outcome { fatalError("\(step.kind): \(error)") }
        }
    }

    /// Queues the self-addressed messages that `advance` will process.
    private mutating func scheduleSteps(snapshot: Snapshot?, committed: [Entry]) {
        invariant(accepted.steps.isEmpty, "steps of the previous Ready are still pending")
        accepted.steps = messagesAfterAppend.filter { $0.to == id }
        if needsAppendResponse(snapshot: snapshot) {
            accepted.steps.append(storageAppendResponse(snapshot: snapshot))
        }
        if !committed.isEmpty { accepted.steps.append(storageApplyResponse(committed)) }
    }
}

// MARK: - Storage messages
extension RaftNode {
    private func addStorageMessages(
        _ entries: [Entry],
        _ hardState: HardState?,
        _ snapshot: Snapshot?,
        _ committed: [Entry],
        to messages: inout [Message]
    ) {
        let hasWork = !entries.isEmpty || hardState != nil || snapshot != nil
        if hasWork || !messagesAfterAppend.isEmpty {
            var message = Message(
                kind: .storageAppend,
                to: .localAppendThread,
                from: id,
                entries: entries,
                snapshot: snapshot,
                responses: messagesAfterAppend
            )
            if let hardState {
                message.term = hardState.term
                message.vote = hardState.vote
                message.commit = hardState.commit
            }
            if needsAppendResponse(snapshot: snapshot) {
                message.responses.append(storageAppendResponse(snapshot: snapshot))
            }
            messages.append(message)
        }
        if !committed.isEmpty {
            messages.append(
                Message(
                    kind: .storageApply,
                    to: .localApplyThread,
                    from: id,
                    entries: committed,
                    responses: [storageApplyResponse(committed)]
                )
            )
        }
    }

    private func needsAppendResponse(snapshot: Snapshot?) -> Bool {
        !log.unstable.entries.isEmpty || snapshot != nil
    }

    /// The response that reports the log as stable up to its current last entry.
    ///
    /// It carries the term because of an ABA problem. Leader A of term 1 has follower B write x at
    /// index 5. Before that completes, leader C of term 2 replaces it with y, and A, leading again
    /// in term 3, replaces y with the same x, which keeps its term. When the first write completes,
    /// x is not stable: the disk will still hold y before it holds x again. So a response from an
    /// earlier term is ignored for entries. To make sure that they do become stable, every write
    /// that starts while entries are unstable reports the last index, even if it writes none.
    private func storageAppendResponse(snapshot: Snapshot?) -> Message {
        var message = Message(
            kind: .storageAppendResponse,
            to: id,
            from: .localAppendThread,
            term: term,
            snapshot: snapshot
        )
        if !log.unstable.entries.isEmpty {
            message.logTerm = log.lastTerm
            message.index = log.lastIndex
        }
        return message
    }

    private func storageApplyResponse(_ committed: [Entry]) -> Message {
        Message(
            kind: .storageApplyResponse,
            to: id,
            from: .localApplyThread,
            entries: committed
        )
    }
}
