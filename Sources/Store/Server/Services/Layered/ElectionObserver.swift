import EtcdProto
import FoundationEssentials
import GRPC

/// One Observe call: reports the present leader, each value that it proclaims, and its successors.
final class ElectionObserver {
    private let queue: KeyQueue
    private let inner: InnerCalls
    private let stream: ServerStream

    /// Above this, the watch is paused until the client has read more.
    private static let maxUnsentBytes = 64 << 10

    init(_ queue: KeyQueue, _ inner: InnerCalls, _ stream: ServerStream) {
        self.queue = queue
        self.inner = inner
        self.stream = stream
    }

    func start() {
        stream.onCancel = {
            self.stream.onWritable = nil
            self.inner.stopWatching()
        }
        stream.onWritable = { self.applyBackpressure() }
        findLeader()
    }

    private func findLeader() {
        inner.stopWatching()
        inner.range(queue.owner) { result in
            guard !self.stream.isOver else { return }
            switch result {
            case .failure(let status): self.stream.abort(status)
            case .success(let range):
                if let leader = range.kvs.first {
                    self.follow(leader, range.header)
                } else {
                    self.awaitCandidate(after: range.header.revision)
                }
            }
        }
    }

    private func awaitCandidate(after revision: Int64) {
        var request = WatchCreateRequest()
        request.key = queue.keyPrefix
        request.rangeEnd = queue.prefixEnd
        request.startRevision = revision + 1
        request.filters = [.nodelete]
        watch(request) { response in
            guard let leader = response.events.first?.kv else { return }
            // The response may hold later revisions too, which the next watch must deliver.
            var header = response.header
            header.revision = leader.modRevision
            self.follow(leader, header)
        }
    }

    private func follow(_ leader: KeyValue, _ header: ResponseHeader) {
        report(leader, header)
        guard !stream.isOver else { return }
        var request = WatchCreateRequest()
        request.key = leader.key
        request.startRevision = header.revision + 1
        watch(request) { response in
            for event in response.events {
                guard event.type == .put else { return self.findLeader() }
                self.report(event.kv, response.header)
            }
        }
    }

    private func watch(_ request: WatchCreateRequest, _ onEvents: @escaping (WatchResponse) -> Void)
    {
        inner.watch(request) { update in
            switch update {
            case .events(let response): onEvents(response)
            case .compacted: self.findLeader()
            case .failed(let status): self.stream.abort(status)
            }
        }
    }

    private func report(_ leader: KeyValue, _ header: ResponseHeader) {
        stream.send(response: V3ElectionLeaderResponse(leader: leader, header))
        applyBackpressure()
    }

    private func applyBackpressure() {
        inner.setPaused(stream.bufferedBytes > Self.maxUnsentBytes)
    }
}
