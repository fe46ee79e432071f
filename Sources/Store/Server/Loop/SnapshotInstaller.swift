import DiskIO
import Keyspace
import Member
import NIOCore
import Raft
import Storage

/// Takes one snapshot at a time from the start of its transfer until the replica that it replaces
/// is closed. Confined to the member's event loop.
///
///     beginReceiving -> install -> (the WAL marker is durable) -> close -> openReplica
final class SnapshotInstaller {
    /// Opens the replica from disk, which completes an installation.
    let openReplica: () throws(Fatal) -> Replica
    /// Set while `close` waits for the replica's threads to stop.
    private(set) var closing: EventLoopFuture<Void>?
    private var isReceiving = false
    /// Raft has accepted the snapshot, and the old replica is not closed yet.
    private(set) var isInstalling = false

    init(openReplica: @escaping () throws(Fatal) -> Replica) {
        self.openReplica = openReplica
    }

    var isReopening: Bool { closing != nil }

    /// Creates the sink for an incoming snapshot. Returns nil while another one is in progress.
    func beginReceiving(
        _ createSink: () throws(DiskError) -> any SnapshotSink
    ) throws(DiskError) -> (any SnapshotSink)? {
        guard !isReceiving else { return nil }
        let sink = try createSink()
        isReceiving = true
        return sink
    }

    /// Admits the next snapshot, unless Raft accepted this one: the WAL then depends on the
    /// prepared keyspace, which another transfer would overwrite.
    func endReceiving() {
        isReceiving = isInstalling
    }

    /// Returns whether Raft accepted the snapshot.
    func install(_ message: Message, into member: Member) -> Bool {
        isInstalling = member.install(message)
        return isInstalling
    }

    /// Closes the replica that the snapshot replaces, then calls `done` on the event loop.
    func close(_ old: Replica, on eventLoop: any EventLoop, _ done: @escaping () -> Void) {
        let stopped = old.stopThreads(on: eventLoop)
        closing = stopped
        stopped.assumeIsolated().whenComplete { _ in
            old.backend.backend.close()
            // Fail the requests that arrived while the threads were stopping.
            old.member.abandon()
            self.closing = nil
            self.isInstalling = false
            self.isReceiving = false
            done()
        }
    }
}

extension Replica {
    /// Stops the WAL and backend threads. The backend stays open for reads on the event loop.
    func stopThreads(on eventLoop: any EventLoop) -> EventLoopFuture<Void> {
        let (log, backend) = (self.log, self.backend)
        return eventLoop.makeFutureWithTask {
            log.stop()
            await backend.stop()
        }
    }
}
