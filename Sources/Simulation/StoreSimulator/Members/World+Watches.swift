import Keyspace
import Member
import SeededRandom
import SimulationKit

// Simulates `WatchService` and its clients' connections. A connection behaves like TCP: replies
// arrive in order, as fast as the client reads them, or are lost with the connection.

// MARK: - The member's side
extension World {
    /// Sets up the watch hub after a process starts, or after a member is reopened with a snapshot.
    func openWatches(_ member: Member, _ index: Int) {
        let machine = machines[index]
        guard let service = machine.watches else {
            machine.watches = SimulatedWatchService(newHub(member))
            return
        }
        service.isCatchUpDue = false
        if options.bugs.contains(.beginsWatchesAnew) {
            recreateWatches(service, member)
        } else {
            service.hub.restore(member.keyspace)
        }
        sendReplies(index)
    }

    private func newHub(_ member: Member) -> WatchHub {
        var limits = WatchHub.Limits()
        limits.streamBytes = options.watchBytes
        limits.sliceRows = options.watchRows
        return WatchHub(revision: member.keyspace.revision, limits: limits)
    }

    private func recreateWatches(_ service: SimulatedWatchService, _ member: Member) {
        service.hub = newHub(member)
        for connection in service.connections { connection.stream = service.hub.openStream() }
        for connection in service.connections {
            for number in connection.begun.keys.sorted() {
                guard var watch = connection.begun[number] else { continue }
                watch.id = number
                service.hub.create(watch, on: connection.stream)
            }
        }
        _ = service.hub.takeReplies()
    }

    /// Breaks the watch connections of a process that exited. Clients notice at once unless
    /// `isSilent`.
    func endWatches(_ index: Int, isSilent: Bool) {
        guard let service = machines[index].watches else { return }
        machines[index].watches = nil
        for connection in service.connections {
            connection.isOpen = false
            connection.client.lost(connection, after: isSilent ? 2_000_000 : 1_000)
        }
    }

    func publish(_ turn: Turn, _ member: Member, _ index: Int) {
        guard let service = machines[index].watches else { return }
        service.hub.publish(turn.changes, member.keyspace)
        service.hub.prepare(turn.earlyChanges, member.keyspace)
        sendReplies(index)
    }

    private func catchUp(_ index: Int) {
        let machine = machines[index]
        // A member that is being reopened catches up afterwards.
        guard let service = machine.watches, let member = machine.member, !machine.isReopening
        else {
            return
        }
        stage.count(.watchSlice)
        if let prefetch = service.hub.catchUp(member.keyspace) {
            run(prefetch, on: index) { [unowned self] _, _ in catchUp(index) }
        } else {
            service.isCatchUpDue = false
        }
        sendReplies(index, losing: options.bugs.contains(.losesEndOfSlice) && service.hub.isBehind)
    }

    /// Sends the hub's replies, and schedules a catch-up if it is behind.
    private func sendReplies(_ index: Int, losing: Bool = false) {
        guard let service = machines[index].watches else { return }
        var replies = service.hub.takeReplies()
        if losing, case .events? = replies.last?.content { replies.removeLast() }
        for reply in replies {
            guard let connection = service.connection(reply.stream) else { continue }
            send(reply, connection)
        }
        guard service.hub.isBehind, !service.isCatchUpDue else { return }
        service.isCatchUpDue = true
        let delay = watchGenerator.below(2_000)
        stage.plan(for: index, in: delay) { [unowned self] in catchUp(index) }
    }

    private func send(_ reply: WatchReply, _ connection: WatchConnection) {
        switch reply.content {
        case .created: connection.begun[reply.watch] = connection.asked.removeFirst()
        case .canceled, .compacted: connection.begun[reply.watch] = nil
        default: break
        }
        switch reply.content {
        case .events where options.bugs.contains(.dropsForSlowWatchers):
            if connection.unsent.count < 3 { connection.unsent.append(reply) }
        case .progress where options.bugs.contains(.progressOvertakes):
            connection.unsent.insert(reply, at: 0)
        default: connection.unsent.append(reply)
        }
        planReading(connection)
    }

    private func take(_ call: WatchConnection.Call, _ connection: WatchConnection, _ hub: WatchHub)
    {
        switch call {
        case .create(let watch):
            connection.asked.append(watch)
            hub.create(watch, on: connection.stream)
            if watch.options.contains(.progress), !connection.hasReports {
                connection.hasReports = true
                planReport(connection)
            }
        case .cancel(let watch): hub.cancel(watch, on: connection.stream)
        case .progress: hub.requestProgress(on: connection.stream)
        }
    }

    /// Processes a client's requests. They wait while the client is not reading its replies.
    private func takeCalls(_ connection: WatchConnection) {
        guard let hub = machines[connection.machine].watches?.hub else { return }
        while !connection.calls.isEmpty, !hub.isFull(connection.stream) {
            take(connection.calls.removeFirst(), connection, hub)
        }
        if hub.isFull(connection.stream) { stage.count(.watchStalled) }
        sendReplies(connection.machine)
    }

    private func planReport(_ connection: WatchConnection) {
        let index = connection.machine
        stage.planArrival(at: index, in: options.watchReport * 1_000) { [unowned self] in
            guard connection.isOpen, let hub = machines[index].watches?.hub else { return }
            hub.reportProgress(on: connection.stream)
            sendReplies(index)
            planReport(connection)
        }
    }
}

// MARK: - The client's side
extension World {
    /// Connects a client with a member; nil when none serves there.
    func openWatchConnection(_ index: Int, _ client: WatchingClient) -> WatchConnection? {
        guard let service = machines[index].watches, admission(of: .ordinary, on: index) == .serve
        else { return nil }
        let connection = WatchConnection(index, service.hub.openStream(), client)
        service.connections.append(connection)
        return connection
    }

    /// Closes a connection from the client's side.
    func close(_ connection: WatchConnection) {
        guard connection.isOpen else { return }
        connection.isOpen = false
        guard let service = machines[connection.machine].watches else { return }
        service.hub.closeStream(connection.stream)
        service.connections.removeAll { $0 === connection }
    }

    func ask(_ call: WatchConnection.Call, _ connection: WatchConnection) {
        stage.planArrival(at: connection.machine, in: 100) { [unowned self] in
            guard connection.isOpen else { return }
            connection.calls.append(call)
            takeCalls(connection)
        }
    }

    private func planReading(_ connection: WatchConnection) {
        guard !connection.isReading, connection.isOpen else { return }
        connection.isReading = true
        stage.planArrival(
            at: connection.machine,
            in: connection.client.readingDelay()
        ) { [unowned self] in
            connection.isReading = false
            if connection.isOpen { read(connection) }
        }
    }

    /// Lets the client read as many buffered replies as it wants.
    private func read(_ connection: WatchConnection) {
        let count = min(connection.client.repliesPerRead, connection.unsent.count)
        let taken = connection.unsent.prefix(count)
        connection.unsent.removeFirst(count)
        machines[connection.machine].watches?.hub
            .queued(connection.unsentBytes, on: connection.stream)
        for reply in taken where connection.isOpen {
            stage.note(
                .watch,
                connection.machine,
                UInt64(connection.client.id),
                UInt64(bitPattern: reply.watch),
                UInt64(bitPattern: reply.revision)
            ) { "sends observer \(connection.client.id) \(reply.summary)" }
            connection.client.receive(reply)
        }
        guard connection.isOpen else { return }
        takeCalls(connection)
        if !connection.unsent.isEmpty { planReading(connection) }
    }
}

extension WatchReply {
    /// A one-line description for the trace.
    fileprivate var summary: String {
        let what =
            switch content {
            case .created: "created"
            case .refused(let reason): "rejected: \(reason)"
            case .canceled: "canceled"
            case .compacted(let revision): "compacted at \(revision)"
            case .progress: "progress"
            case .events(let events):
                "events at " + events.list.map(\.revision.description).joined(separator: " ")
            }
        return "a response for watch \(watch) at revision \(revision): \(what)"
    }
}
