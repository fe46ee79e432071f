import DiskIO
import EtcdProto
import Keyspace
import Logging
import Member
import NIOCore
import Raft

extension MemberLoop {
    /// Sends a snapshot to a follower that is behind the compacted Raft log.
    ///
    /// A new member would load a snapshot that does not list it, and then refuse it. So its
    /// snapshot waits for the commit that adds it.
    func sendSnapshot(_ message: Message) {
        let peer = MemberID(rawValue: message.to.rawValue)
        do throws(BackendError) {
            if try Membership.isStored(peer, in: backend.backend) {
                return transferSnapshot(message, to: peer)
            }
        } catch {
            return fail(.backend(error))
        }
        let sender = member
        flushBackend {
            // A member that has stopped or was reopened has no transfers.
            guard !self.isIdle, self.member === sender else { return }
            self.transferSnapshot(message, to: peer)
            self.wake()
        }
    }

    private func transferSnapshot(_ message: Message, to peer: MemberID) {
        guard let link = transport.link(to: peer), let url = link.addresses.current else {
            return member.snapshotSent(to: peer, failed: true)
        }
        let isStreamed = link.acceptsStreamedSnapshots
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        let transfer: SnapshotTransfer
        do throws(BackendError) {
            transfer = SnapshotTransfer(
                message: message,
                view: try backend.backend.openView(),
                databaseSize: isStreamed ? backend.backend.sizeInUse : backend.backend.sizeOnDisk,
                isStreamed: isStreamed,
                url: url,
                dialer: transport.dialer,
                identity: transport.identity,
                spool: spool,
                eventLoop: eventLoop,
                bytesFromPeer: { bound.value.transport.metrics[peer]?.bytesReceived ?? 0 }
            )
        } catch {
            return fail(.backend(error))
        }
        let sender = member
        let finish = link.metrics.snapshotsSent.begin()
        eventLoop.makeFutureWithTask { try await transfer.run() }
            .assumeIsolated()
            .whenComplete { result in
                switch result {
                case .success(let size):
                    link.metrics.bytesSent += Int(size)
                    finish(true)
                    link.snapshotBackoff = SnapshotBackoff()
                    self.logger.info(
                        "sent database snapshot",
                        metadata: ["to": "\(peer)", "format": isStreamed ? "row-stream" : "bbolt"]
                    )
                    sender.snapshotSent(to: peer, failed: false)
                case .failure(let error):
                    finish(false)
                    self.logger.warning(
                        "failed to send database snapshot",
                        metadata: ["to": "\(peer)", "why": "\(error)"]
                    )
                    link.addresses.failed(url)
                    // Raft tries again as soon as it learns of the failure.
                    let delay = link.snapshotBackoff.failed()
                    self.eventLoop.assumeIsolated().scheduleTask(in: delay) {
                        sender.snapshotSent(to: peer, failed: true)
                        self.wake()
                    }
                }
                self.wake()
            }
    }

    /// Returns a receiver for a peer's snapshot, or nil if the member cannot accept one now.
    func receiveSnapshot(
        _ createSink: () throws(DiskError) -> any SnapshotSink
    ) throws(DiskError) -> SnapshotReceiver? {
        guard !isIdle, let sink = try installer.beginReceiving(createSink) else { return nil }
        return SnapshotReceiver(self, sink)
    }

    /// The incoming transfer has finished or failed.
    func snapshotReceived() {
        installer.endReceiving()
    }

    /// Offers the member a snapshot whose keyspace is prepared. Returns false if it is not needed.
    func install(_ message: Message) -> Bool {
        guard !isIdle else { return false }
        let isAccepted = installer.install(message, into: member)
        wake()
        return isAccepted
    }
}
