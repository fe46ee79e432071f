import FoundationEssentials
import Keyspace
import SeededRandom
import SimulationKit

/// A client that watches keys and verifies every response.
///
/// When it reconnects, possibly to another member, each watch resumes after the last revision that
/// it received.
final class WatchingClient {
    /// One of the client's watches, on the current connection.
    private final class TrackedWatch {
        var checker: WatchChecker
        /// The requested watch ID; 0 lets the member choose.
        let number: Int64
        /// Whether the client canceled the watch or its history was compacted.
        var isOver = false

        init(_ checker: WatchChecker, number: Int64) {
            self.checker = checker
            self.number = number
        }
    }

    let id: Int
    private unowned let world: World
    private let keys: Int
    private var generator: Generator
    private let readingDelays: ClosedRange<Int>
    /// The number of replies that the client reads at once.
    private(set) var repliesPerRead: Int
    /// The silence after which the client tries another member, in milliseconds.
    private let timeout: Int
    /// The longest pause between actions, in milliseconds.
    private let rest: Int

    private var subjects: [TrackedWatch] = []
    private var connection: WatchConnection?
    /// Watches requested but not yet confirmed, in order.
    private var asked: [TrackedWatch] = []
    /// The created watches, by the member's watch ID.
    private var known: [Int64: TrackedWatch] = [:]
    private var lastHeard = 0
    private var count = 0
    /// Set at the end of the run: the client stops its random actions and only drains events.
    private var isFinal = false

    init(_ id: Int, _ world: World, _ options: Options) {
        self.id = id
        self.world = world
        keys = options.keys
        generator = world.stage.seed.generator(for: 2_000 + UInt64(id))
        readingDelays = generator.pick([
            0...500, 0...500, 1_000...20_000, 100_000...1_500_000,
        ])
        repliesPerRead = generator.pick([.max, .max, 1, 3])
        timeout = generator.pick([1_500, 5_000, .max])
        rest = generator.pick([100, 700, 3_000])
    }

    func start() {
        for _ in 0...generator.below(3) { subjects.append(newSubject()) }
        connect()
        planAction()
    }

    /// Switches to reading all remaining events as fast as they arrive.
    func finish() {
        isFinal = true
        repliesPerRead = .max
    }

    func readingDelay() -> Int {
        isFinal ? 500 : generator.within(readingDelays)
    }

    // MARK: Watches

    private func newSubject() -> TrackedWatch {
        count += 1
        let first = generator.below(keys)
        let range: (String, String) =
            switch generator.below(8) {
            case 0, 1, 2: ("k\(first)", "")
            case 3: ("k", "l")
            case 4: ("l", "m")
            case 5: ("k\(first)", "l2")
            default: ("\0", "\0")
            }
        var options: Watch.Options = []
        if generator.chance(0.4) { options.insert(.previous) }
        if generator.chance(0.3) { options.insert(.progress) }
        if generator.chance(0.1) { options.insert(.noPuts) }
        if generator.chance(0.1) { options.insert(.noDeletions) }
        let back = Int64(generator.below(120))
        let present = world.reference.revision
        let start: Int64 =
            switch generator.below(4) {
            case 0: max(1, present - back)
            case 1: present + back / 20
            default: 0
            }
        let checker = WatchChecker(
            KeyRange(key: Data(range.0.utf8), rangeEnd: Data(range.1.utf8)),
            options,
            from: start,
            owner: "watch \(count) of observer \(id)"
        )
        return TrackedWatch(checker, number: generator.chance(0.2) ? Int64(100 + count) : 0)
    }

    private func create(_ subject: TrackedWatch) {
        guard let connection else { return }
        asked.append(subject)
        let watch = Watch(
            id: subject.number,
            subject.checker.range,
            startRevision: subject.checker.position,
            options: subject.checker.options
        )
        world.ask(.create(watch), connection)
    }

    // MARK: Connections

    private func connect() {
        let running = world.machines.indices.filter { index in
            world.isRunning(index) && (!isFinal || world.isCurrent(index))
        }
        let choice = generator.next()
        if !running.isEmpty {
            let index = running[Int(choice % UInt64(running.count))]
            connection = world.openWatchConnection(index, self)
        }
        guard let connection else {
            return world.stage.plan(in: 100_000) { [unowned self] in
                if connection == nil { connect() }
            }
        }
        lastHeard = world.now
        world.stage.note(.watch, connection.machine, UInt64(id)) { "is watched by observer \(id)" }
        for subject in subjects { create(subject) }
    }

    private func hangUp() {
        if let connection { world.close(connection) }
        forget()
    }

    private func forget() {
        connection = nil
        asked = []
        known = [:]
    }

    /// Reconnects after `delay`, when the client notices that the connection broke.
    func lost(_ connection: WatchConnection, after delay: Int) {
        world.stage.plan(in: delay) { [unowned self] in
            guard self.connection === connection else { return }
            forget()
            connect()
        }
    }

    // MARK: Random actions

    private func planAction() {
        let pause = generator.within(20...rest)
        world.stage.plan(in: pause * 1_000) { [unowned self] in
            act()
            planAction()
        }
    }

    private func act() {
        let roll = generator.below(100)
        guard let connection else { return }
        let isImpatient = world.now - lastHeard > timeout
        let isUseless = isFinal && !world.isCurrent(connection.machine)
        if isUseless || (!isFinal && (isImpatient || roll < 4)) {
            hangUp()
            connect()
        } else if roll < 40 {
            world.ask(.progress, connection)
        } else if roll < 48, !isFinal {
            exchange(connection)
        }
    }

    /// Cancels a watch and creates another.
    private func exchange(_ connection: WatchConnection) {
        let position = generator.below(subjects.count)
        let subject = subjects[position]
        guard let number = known.keys.sorted().first(where: { known[$0] === subject }) else {
            return
        }
        subject.isOver = true
        world.ask(.cancel(number), connection)
        subjects[position] = newSubject()
        create(subjects[position])
    }

    // MARK: Responses

    func receive(_ reply: WatchReply) {
        lastHeard = world.now
        let reference = world.reference
        switch reply.content {
        case .created: created(reply)
        case .refused(let reason): wrong("was rejected: \(reason)")
        case .canceled:
            if known.removeValue(forKey: reply.watch)?.isOver != true {
                wrong("was canceled without a cancel request")
            }
        case .compacted(let revision):
            guard let subject = subject(reply) else { return }
            world.stage.count(.watchCompacted)
            world.report(subject.checker.compacted(at: revision, reference))
            resumeAfterCompaction(subject, reply.watch)
        case .progress:
            world.stage.count(.watchProgress)
            let isAll = reply.watch == WatchReply.noWatch
            for number in isAll ? known.keys.sorted() : [reply.watch] {
                world.report(known[number]?.checker.progressed(to: reply.revision, reference))
            }
        case .events(let events):
            guard let subject = subject(reply) else { return }
            world.stage.count(.watchEvent, by: events.list.count)
            world.report(
                subject.checker.take(events.list, header: reply.revision, reference)
            )
        }
    }

    private func created(_ reply: WatchReply) {
        guard !asked.isEmpty, known[reply.watch] == nil else {
            return wrong("was created without a request")
        }
        let subject = asked.removeFirst()
        world.stage.count(subject.checker.isBegun ? .watchResumed : .watchBegun)
        world.report(subject.checker.created(at: reply.revision, world.reference))
        known[reply.watch] = subject
    }

    private func subject(_ reply: WatchReply) -> TrackedWatch? {
        guard let subject = known[reply.watch] else {
            wrong("received a response before it was created or after it was canceled")
            return nil
        }
        return subject
    }

    /// Replaces a compacted watch with one that resumes at the compact revision.
    private func resumeAfterCompaction(_ subject: TrackedWatch, _ number: Int64) {
        guard let connection, !subject.isOver else { return }
        subject.isOver = true
        world.ask(.cancel(number), connection)
        guard let position = subjects.firstIndex(where: { $0 === subject }) else { return }
        subjects[position] = TrackedWatch(subject.checker, number: 0)
        create(subjects[position])
    }

    private func wrong(_ text: String) {
        world.stage.report(WatchChecker.name, "a watch of observer \(id) \(text)")
    }

    // MARK: End of the run

    /// Whether every watch has received all its events.
    var isComplete: Bool {
        guard connection?.isOpen == true, asked.isEmpty else { return false }
        return subjects.allSatisfy { $0.checker.isComplete(world.reference) }
    }

    func checkEnd() -> Violation? {
        if isComplete { return nil }
        for subject in subjects {
            if let found = subject.checker.checkEnd(world.reference) { return found }
        }
        return Violation(WatchChecker.endName, "a watch of observer \(id) was never created")
    }
}
