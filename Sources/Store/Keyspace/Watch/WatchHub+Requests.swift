extension WatchHub {
    /// Creates a watch, and replies with a confirmation or the reason for rejecting it.
    ///
    /// - Parameter denial: Why the client may not read these keys; nil if it may.
    package func create(_ request: Watch, on id: WatchStreamID, denial: String? = nil) {
        guard let stream = streams[id] else { return }
        guard preparedChanges == 0 else {
            if denial == nil { stream.postponedRanges.append(request.range) }
            return postpone(on: stream) { $0.create(request, on: id, denial: denial) }
        }
        func refuse(_ reason: String) {
            reply(stream, WatchReply.noWatch, revision: revision, .refused(reason))
        }
        guard request.startRevision >= 0 else { return refuse(EtcdError.compacted.message) }
        if let denial { return refuse(denial) }
        guard !request.range.isEmpty else { return refuse("mvcc: watcher range is empty") }
        guard let watch = stream.freeID(request.id) else {
            return refuse("mvcc: duplicate watch ID provided on the WatchStream")
        }
        let watcher = Watcher(
            request,
            id: watch,
            stream: stream,
            keys: index.set(for: request.range),
            next: request.startRevision == 0 ? revision + 1 : request.startRevision
        )
        stream.watchers[watch] = watcher
        reply(stream, watch, revision: revision, .created)
        enter(watcher)
    }

    /// Cancels a watch. Unknown IDs are ignored.
    package func cancel(_ watch: Int64, on id: WatchStreamID) {
        guard let stream = streams[id] else { return }
        if stream.hasPostponedRequests { return postpone(on: stream) { $0.cancel(watch, on: id) } }
        guard let watcher = stream.watchers.removeValue(forKey: watch) else { return }
        leave(watcher)
        reply(stream, watch, revision: revision, .canceled)
    }

    /// Sends a progress notification for the whole stream, but only if all its watches are synced
    /// and have reached their start revision.
    package func requestProgress(on id: WatchStreamID) {
        guard let stream = streams[id] else { return }
        if stream.hasPostponedRequests {
            return postpone(on: stream) { $0.requestProgress(on: id) }
        }
        guard !stream.watchers.isEmpty, hasRoom(stream),
            stream.watchers.values.allSatisfy(isUpToDate)
        else { return }
        reply(stream, WatchReply.noWatch, revision: revision, .progress)
    }

    /// Sends a periodic progress notification to each watch that requested them and has had no
    /// events since the previous call.
    package func reportProgress(on id: WatchStreamID) {
        guard let stream = streams[id] else { return }
        let interested = stream.watchers.values.filter { $0.options.contains(.progress) }
        for watcher in interested.sorted(by: { $0.id < $1.id }) {
            if watcher.isProgressDue, hasRoom(stream), isUpToDate(watcher) {
                reply(stream, watcher.id, revision: revision, .progress)
            }
            watcher.isProgressDue = true
        }
    }

    /// Before a stream ends, sends each synced watch a progress notification, whether or not it
    /// asked for them. Its client then resumes from here, and not from a compacted revision.
    ///
    /// A watch with an event at this revision gets none: older Go clients resume at a
    /// notification's revision instead of after it, and would receive that event twice.
    package func reportResumeRevision(on id: WatchStreamID) {
        guard let stream = streams[id] else { return }
        let quiet = stream.watchers.values.filter {
            isUpToDate($0) && $0.lastEventRevision < revision
        }
        for watcher in quiet.sorted(by: { $0.id < $1.id }) {
            reply(stream, watcher.id, revision: revision, .progress)
        }
    }

    /// Holds a request back until the transaction that is being prepared is published.
    private func postpone(on stream: WatchStream, _ request: @escaping (WatchHub) -> Void) {
        stream.hasPostponedRequests = true
        postponed.append((stream, request))
    }

    func runPostponedRequests() {
        let requests = postponed
        postponed = []
        for (stream, request) in requests {
            stream.hasPostponedRequests = false
            stream.postponedRanges = []
            request(self)
        }
    }

    private func isUpToDate(_ watcher: Watcher) -> Bool {
        watcher.state == .synced && revision >= watcher.startRevision
    }
}
