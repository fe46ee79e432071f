import CLinux
package import Controller
import DiskIO
import Glibc
package import Planning
import Synchronization
import SystemClock

/// The processes of the members on this machine.
///
/// A member runs in a session of its own and knows nothing of the operator, which may end and
/// come back: it then finds its members by their data directories (safety rule 34). Each process
/// is held by a pidfd, so that a signal can never reach another process that got its number.
package final class LocalRuntime: ProcessHost {
    private struct Running {
        let facts: ProcessFacts
        let descriptor: Int32
        let watch: FileEvents.Key
        let since: Duration
        let isChild: Bool
        let ended: Latch
        var terminated: Duration?
        var killed: Duration?
    }

    private struct State {
        var running: [String: Running] = [:]
        var foreign: [String: String] = [:]
        var ended: [String: [EndedProcess]] = [:]
        var scanned: Duration?
        /// How long that took.
        var cost = Duration.zero
    }

    private let table: ProcessTable
    private let lookout: Lookout
    private let events: FileEvents
    private let state = Mutex(State())
    /// Held from the look at the process table until what it showed is held, and from the start of
    /// a process until it is: so nobody takes another's child, just born, for one to be adopted.
    private let taking = Mutex(())
    /// Data directories whose process just ended.
    package let exits: AsyncStream<String>
    private let exited: AsyncStream<String>.Continuation

    /// - Parameters:
    ///   - root: The state directory; only processes with data below it are ours.
    ///   - identity: Finds what a path leads to, which may take for ever.
    ///   - names: Lists a folder, which may as well.
    ///   - command: Reads a process's command line, which may as well.
    package init(
        root: String,
        events: FileEvents,
        identity: @escaping @Sendable (String) -> FileIdentity? = { FileIdentity(of: $0) },
        names: @escaping @Sendable (String) -> [String]? = { try? FileDisk().list($0) },
        command: @escaping @Sendable (Int32) -> [UInt8]? = ProcFile.command
    ) {
        table = ProcessTable(stateDirectory: root)
        lookout = Lookout(table, identity: identity, names: names, command: command)
        self.events = events
        // One element per process at most is waiting; a lost one would only delay a pass.
        (exits, exited) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1024))
    }

    deinit {
        for process in state.withLock({ $0.running.values.map { ($0.watch, $0.descriptor) } }) {
            events.forget(process.0)
            close(process.1)
        }
        exited.finish()
    }

    /// Looks for processes that use the data directories of any member of this state directory:
    /// ours are adopted, others remembered as foreign. Returns how many were adopted now.
    ///
    /// - Parameter age: A look at the process table that is no older than this will do. Where very
    ///   many processes run it may be up to five seconds old, unless this is zero.
    @discardableResult
    package func adopt(ifOlderThan age: Duration) throws(OperatorError) -> Int {
        guard age > .zero, let last = state.withLock(\.scanned) else {
            return try taking.withLock { _ throws(OperatorError) in try look(ifOlderThan: age) }
        }
        let found = try taking.withLockIfAvailable { _ throws(OperatorError) in
            try look(ifOlderThan: age)
        }
        if let found { return found }
        // Another looks or starts something just now, which may take a while where a file system
        // hangs. On what is too old nothing is decided.
        guard monotonicNow() - last < .seconds(10) else {
            throw OperatorError(
                .process,
                "the process scan is taking too long",
                remedy: "check for a hung file system under a process's data directory"
            )
        }
        return 0
    }

    /// The caller holds `taking`.
    private func look(ifOlderThan age: Duration) throws(OperatorError) -> Int {
        let now = monotonicNow()
        let isFresh = state.withLock { state in
            // The more there is to see the longer it takes: so it takes a thirtieth of the time.
            let enough = age > .zero ? max(age, min(.seconds(5), state.cost * 30)) : .zero
            return state.scanned.map { now - $0 < enough } ?? false
        }
        if isFresh { return 0 }
        let found = try lookout.users()
        var adopted = 0
        var foreign: [String: String] = [:]
        for (data, processes) in found {
            for process in processes where !isTracked(process, data) {
                if let problem = objection(to: process, processes) {
                    // One of ours may have ended since the list was read: then it is not tracked
                    // any more, and what an ended process runs nobody can tell.
                    if table.isAlive(process) { foreign[data] = problem }
                } else if try track(process, data, isChild: false) {
                    adopted += 1
                }
            }
        }
        state.withLock { state in
            state.foreign = foreign
            state.scanned = now
            state.cost = monotonicNow() - now
        }
        return adopted
    }

    /// What runs for a data directory.
    package func process(using data: String) -> ProcessState {
        state.withLock { state in
            if let running = state.running[data] {
                return .running(processID: running.facts.id, since: running.since)
            }
            return state.foreign[data].map(ProcessState.foreign) ?? .none
        }
    }

    package func isStopping(_ data: String) -> Bool {
        state.withLock { $0.running[data]?.terminated != nil }
    }

    package func killedAt(_ data: String) -> Duration? {
        state.withLock { $0.running[data]?.killed }
    }

    /// The ends of processes since the last call, oldest first.
    package func takeEnded(_ data: String) -> [EndedProcess] {
        state.withLock { $0.ended.removeValue(forKey: data) ?? [] }
    }

    /// The data directories below a directory for which a process runs, known or foreign.
    package func users(below directory: String) -> [String] {
        state.withLock { state in
            (Array(state.running.keys) + Array(state.foreign.keys))
                .filter { $0.hasPrefix(directory + "/") }.sorted()
        }
    }

    /// Starts a program that uses a data directory, unless any process uses it already.
    package func start(
        _ program: String,
        _ arguments: [String],
        data: String,
        log: String
    ) throws(OperatorError) -> Int32 {
        try checkUnused(data)
        // Where its disk hangs nobody else has to wait for that.
        let output = try MemberLog(path: log, disk: FileDisk()).start()
        defer { close(output) }
        return try taking.withLock { _ throws(OperatorError) in
            _ = try look(ifOlderThan: .zero)
            try checkUnused(data)
            return try spawnChild(program, arguments, data, output)
        }
    }

    private func checkUnused(_ data: String) throws(OperatorError) {
        switch process(using: data) {
        // Whom nobody here has started is no process of this runtime.
        case .none, .adopted, .unreachable: break
        case .running(let id, _):
            throw OperatorError(
                .process,
                "process \(id) is already running on this data directory",
                at: data
            )
        case .foreign(let why):
            throw OperatorError(.foreign, why, at: data, remedy: "stop that process")
        }
    }

    /// The caller holds `taking`.
    private func spawnChild(
        _ program: String,
        _ arguments: [String],
        _ data: String,
        _ output: Int32
    ) throws(OperatorError) -> Int32 {
        let id = spawn(program, [program] + arguments, memberEnvironment(), output)
        guard id > 0 else {
            throw OperatorError(
                .binaryMissing,
                "cannot execute the binary: \(systemMessage(-id))",
                at: program
            )
        }
        // Our own child stays, at least as a zombie, until we take its exit status.
        do throws(OperatorError) {
            guard let facts = table.facts(id), try track(facts, data, isChild: true) else {
                throw OperatorError(.process, "process \(id) not found in /proc", at: program)
            }
        } catch {
            // Nobody would hold it: it must not go on.
            LocalRuntime.endChild(id)
            throw error
        }
        return id
    }

    /// Asks a process to end, and makes it end when it has been asked long enough. True when a
    /// signal was sent. The end itself comes as an exit.
    package func stop(_ data: String, patience: Duration) throws(OperatorError) -> Bool {
        let order: (descriptor: Int32, signal: Int32)? = state.withLock { state in
            guard var running = state.running[data] else { return nil }
            defer { state.running[data] = running }
            guard let asked = running.terminated else {
                running.terminated = monotonicNow()
                return (running.descriptor, SIGTERM)
            }
            guard running.killed == nil, monotonicNow() - asked >= patience else { return nil }
            running.killed = monotonicNow()
            return (running.descriptor, SIGKILL)
        }
        guard let order else { return false }
        let result = clinux_pidfd_signal(order.descriptor, order.signal)
        // ESRCH: it has ended, and the exit is on its way.
        guard result == 0 || result == -ESRCH else {
            throw OperatorError(
                .process,
                "cannot stop the process: \(systemMessage(-result))",
                at: data
            )
        }
        return true
    }

    /// Sends a signal of somebody else's to a member, as an accident would.
    package func signal(_ data: String, _ signal: Int32) throws(OperatorError) {
        guard let descriptor = state.withLock({ $0.running[data]?.descriptor }) else {
            throw OperatorError(.process, "no member is running on this data directory", at: data)
        }
        let result = clinux_pidfd_signal(descriptor, signal)
        guard result == 0 || result == -ESRCH else {
            let why = systemMessage(-result)
            throw OperatorError(.process, "cannot signal the process: \(why)", at: data)
        }
    }

    /// Stops processes and waits until the kernel has shown that each has ended (safety rule 12).
    /// One that cannot be stopped keeps none of the others from being stopped.
    package func stopAll(_ data: [String], patience: Duration) async throws(OperatorError) {
        var failure: OperatorError?
        for directory in data {
            do throws(OperatorError) {
                _ = try stop(directory, patience: patience)
            } catch {
                failure = failure ?? error
            }
        }
        for directory in data {
            do throws(OperatorError) {
                try await awaitEnd(directory, patience)
            } catch {
                failure = failure ?? error
            }
        }
        if let failure { throw failure }
    }

    /// Ends members that a process which is gone has left, with data below a folder.
    package static func endLeftOvers(
        below folder: String,
        of state: StateDirectory
    ) async throws(OperatorError) {
        let runtime = LocalRuntime(root: state.root, events: try FileEvents())
        try runtime.adopt(ifOlderThan: .zero)
        try await runtime.stopAll(runtime.users(below: folder), patience: .seconds(3))
        for data in runtime.users(below: folder) {
            guard case .foreign(let why) = runtime.process(using: data) else { continue }
            throw OperatorError(.foreign, why, at: data, remedy: "stop that process")
        }
    }

    private func awaitEnd(_ data: String, _ patience: Duration) async throws(OperatorError) {
        guard let ended = state.withLock({ $0.running[data]?.ended }) else { return }
        if await ended.wait(atMost: patience) { return }
        _ = try stop(data, patience: .zero)
        guard await ended.wait(atMost: .seconds(10)) else {
            throw OperatorError(
                .process,
                "the process did not exit after SIGKILL",
                at: data,
                remedy: "check for a hung disk (state D in `ps`)"
            )
        }
    }

    private static func endChild(_ id: Int32) {
        kill(id, SIGKILL)
        while waitpid(id, nil, 0) < 0, errno == EINTR {}
    }

    private func isTracked(_ process: ProcessFacts, _ data: String) -> Bool {
        state.withLock { state in
            guard let known = state.running[data]?.facts else { return false }
            return known.id == process.id && known.startTicks == process.startTicks
        }
    }

    /// Why a process that uses a member's data directory is not taken as ours.
    private func objection(to process: ProcessFacts, _ all: [ProcessFacts]) -> String? {
        let who = "process \(process.id) (\(table.program(process)))"
        guard process.userID == geteuid() else {
            return "\(who) of another user is using the data directory"
        }
        guard table.runsOurProgram(process.id) else {
            return "\(who) is using the data directory but was not started by an operator"
        }
        guard all.count == 1 else {
            return "\(all.count) processes are using the data directory: "
                + all.map { "\($0.id)" }.joined(separator: ", ")
        }
        return nil
    }

    /// Takes hold of a process; false when it is gone, or its number is somebody else's by now.
    private func track(
        _ process: ProcessFacts,
        _ data: String,
        isChild: Bool
    ) throws(OperatorError) -> Bool {
        let descriptor = clinux_pidfd_open(process.id)
        if descriptor == -ESRCH { return false }
        guard descriptor >= 0 else {
            throw OperatorError(
                .process,
                "cannot open a pidfd for process \(process.id): \(systemMessage(-descriptor))",
                at: data
            )
        }
        // The descriptor names a process for ever; now see that it is the one we meant.
        guard let again = table.facts(process.id), again.startTicks == process.startTicks else {
            close(descriptor)
            return false
        }
        let ended = Latch()
        let watch: FileEvents.Key
        do throws(OperatorError) {
            watch = try events.watch(descriptor) { [weak self] in
                self?.sawEnd(of: process.id, data)
            }
        } catch {
            close(descriptor)
            throw error
        }
        let running = Running(
            facts: process,
            descriptor: descriptor,
            watch: watch,
            since: isChild ? monotonicNow() : monotonicNow() - .seconds(60),
            isChild: isChild,
            ended: ended
        )
        // The end of one before it may not have been told yet.
        if let before = state.withLock({ $0.running[data]?.facts.id }) { sawEnd(of: before, data) }
        let isFirst = state.withLock { state in
            guard state.running[data] == nil else { return false }
            state.running[data] = running
            return true
        }
        guard isFirst else {
            events.forget(watch)
            close(descriptor)
            throw OperatorError(
                .foreign,
                "a second process (\(process.id)) is using the data directory",
                at: data,
                remedy: "stop process \(process.id)"
            )
        }
        // It may have ended, and been reported, before the entry was there.
        if isChild || clinux_pidfd_signal(descriptor, 0) == -ESRCH {
            sawEnd(of: process.id, data)
        }
        return true
    }

    /// The pidfd is readable: the process has ended.
    private func sawEnd(of id: Int32, _ data: String) {
        let ended: Running? = state.withLock { state in
            guard let running = state.running[data], running.facts.id == id else { return nil }
            guard let status = ExitStatus(reaping: running.descriptor) else { return nil }
            state.running[data] = nil
            let end = EndedProcess(
                status: status,
                at: monotonicNow(),
                ranFor: monotonicNow() - running.since,
                witnessed: running.isChild,
                wasAsked: running.terminated != nil
            )
            state.ended[data, default: []].append(end)
            return running
        }
        guard let ended else { return }
        events.forget(ended.watch)
        close(ended.descriptor)
        ended.ended.open()
        exited.yield(data)
    }
}

extension ExitStatus {
    /// How a process ended; nil while it has not. Only its parent can know more than that it did,
    /// and who is the parent the kernel knows best: a runtime may have been opened a second time in
    /// the process that started the member, and a child that nobody waits for stays a zombie.
    init?(reaping descriptor: Int32) {
        var result = clinux_exit()
        switch unsafe clinux_pidfd_reap(descriptor, &result) {
        case 0: return nil
        case 1: self = result.by_signal ? .signal(result.value) : .code(result.value)
        default: self = .unseen
        }
    }
}

/// `clinux_spawn` with Swift's texts.
func spawn(
    _ program: String,
    _ arguments: [String],
    _ environment: [String],
    _ output: Int32
) -> Int32 {
    var argumentPointers = unsafe arguments.map { unsafe strdup($0) } + [nil]
    var environmentPointers = unsafe environment.map { unsafe strdup($0) } + [nil]
    defer {
        unsafe argumentPointers.forEach { unsafe free($0) }
        unsafe environmentPointers.forEach { unsafe free($0) }
    }
    return unsafe clinux_spawn(program, &argumentPointers, &environmentPointers, output)
}
