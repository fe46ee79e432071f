import Dispatch
import Synchronization

/// Times out calls to a hung file system, and fails later calls at once until the blocked one
/// returns. A call that timed out may still take effect, but never after a later call.
package struct TimeoutDisk: Disk {
    /// Names the file system of a path, or gives nil if calls for it need no timeout. The flag is
    /// false if the call is about a symbolic link at the path, and not about its target.
    package typealias Locate = @Sendable (_ path: String, _ followsLink: Bool) -> String?

    /// The number of blocked calls in this process, by file system.
    private static let blocked = Mutex<[String: Int]>([:])

    private let base: any Disk
    private let seconds: Double
    private let locate: Locate

    package init(_ base: any Disk, seconds: Double = 5, locate: @escaping Locate) {
        self.base = base
        self.seconds = seconds
        self.locate = locate
    }

    fileprivate func run<Value: Sendable>(
        on mount: String?,
        _ operation: String,
        _ path: String,
        _ body: @escaping @Sendable () throws(DiskError) -> Value
    ) throws(DiskError) -> Value {
        guard let mount else { return try body() }
        let hung = DiskError(.ioFailure, operation, path, reason: "the disk does not respond")
        guard Self.blocked.withLock({ $0[mount, default: 0] == 0 }) else { throw hung }
        let call = Call<Value>()
        DispatchQueue(label: "disk").async {
            let result = Result(catching: body)
            call.state.withLock { state in
                state.result = result
                if state.isAbandoned { Self.blocked.withLock { $0[mount, default: 0] -= 1 } }
            }
            call.done.signal()
        }
        _ = call.done.wait(timeout: .now() + seconds)
        let result = call.state.withLock { state in
            state.isAbandoned = state.result == nil
            if state.isAbandoned { Self.blocked.withLock { $0[mount, default: 0] += 1 } }
            return state.result.take()
        }
        return try (result ?? .failure(hung)).get()
    }

    private final class Call<Value: Sendable>: Sendable {
        let state = Mutex((result: Result<Value, DiskError>?.none, isAbandoned: false))
        let done = DispatchSemaphore(value: 0)
    }

    package func createDirectory(_ path: String) throws(DiskError) {
        try run(on: locate(path, true), "create", path) { () throws(DiskError) in
            try base.createDirectory(path)
        }
    }

    package func list(_ directory: String) throws(DiskError) -> [String] {
        try run(on: locate(directory, true), "list", directory) { () throws(DiskError) in
            try base.list(directory)
        }
    }

    package func status(_ path: String) throws(DiskError) -> FileStatus? {
        try run(on: locate(path, true), "examine", path) { () throws(DiskError) in
            try base.status(path)
        }
    }

    package func open(_ path: String, _ mode: OpenMode, permissions: UInt16) throws(DiskError)
        -> any DiskFile
    {
        guard let mount = locate(path, true) else {
            return try base.open(path, mode, permissions: permissions)
        }
        let file = try run(on: mount, "open", path) { () throws(DiskError) in
            try base.open(path, mode, permissions: permissions)
        }
        return TimeoutFile(file, on: mount, self)
    }

    package func rename(_ from: String, to: String) throws(DiskError) {
        try run(on: locate(from, false), "rename", from) { () throws(DiskError) in
            try base.rename(from, to: to)
        }
    }

    package func remove(_ path: String) throws(DiskError) {
        try run(on: locate(path, false), "remove", path) { () throws(DiskError) in
            try base.remove(path)
        }
    }

    package func link(_ path: String, to target: String) throws(DiskError) {
        try run(on: locate(path, false), "link", path) { () throws(DiskError) in
            try base.link(path, to: target)
        }
    }

    package func target(of path: String) throws(DiskError) -> String? {
        try run(on: locate(path, false), "follow", path) { () throws(DiskError) in
            try base.target(of: path)
        }
    }

    package func syncDirectory(_ path: String) throws(DiskError) {
        try run(on: locate(path, true), "sync", path) { () throws(DiskError) in
            try base.syncDirectory(path)
        }
    }

    package func lock(_ path: String) throws(DiskError) -> any DiskLock {
        try run(on: locate(path, true), "lock", path) { () throws(DiskError) in try base.lock(path)
        }
    }

    package func lockToRead(_ path: String) throws(DiskError) -> any DiskLock {
        try run(on: locate(path, true), "lock", path) { () throws(DiskError) in
            try base.lockToRead(path)
        }
    }

    package func track(_ path: String) throws(DiskError) -> any TrackedFile {
        let mount = locate(path, true)
        let file = try run(on: mount, "open", path) { () throws(DiskError) in try base.track(path) }
        return TimeoutTrackedFile(file, path: path, on: mount, self)
    }

    package func freeSpace(_ path: String) throws(DiskError) -> Int64 {
        try run(on: locate(path, true), "examine", path) { () throws(DiskError) in
            try base.freeSpace(path)
        }
    }

    package func totalSpace(_ path: String) throws(DiskError) -> Int64? {
        try run(on: locate(path, true), "examine", path) { () throws(DiskError) -> Int64? in
            try base.totalSpace(path)
        }
    }

    package func isNFS(_ path: String) throws(DiskError) -> Bool {
        try run(on: locate(path, true), "examine", path) { () throws(DiskError) -> Bool in
            try base.isNFS(path)
        }
    }
}

private final class TimeoutTrackedFile: TrackedFile {
    private let file: any TrackedFile
    private let path: String
    private let mount: String?
    private let disk: TimeoutDisk

    init(_ file: any TrackedFile, path: String, on mount: String?, _ disk: TimeoutDisk) {
        self.file = file
        self.path = path
        self.mount = mount
        self.disk = disk
    }

    func isDeleted() throws(DiskError) -> Bool {
        try disk.run(on: mount, "examine", path) { [file] () throws(DiskError) in
            try file.isDeleted()
        }
    }
}

private final class TimeoutFile: DiskFile {
    private let file: any DiskFile
    private let mount: String
    private let disk: TimeoutDisk

    init(_ file: any DiskFile, on mount: String, _ disk: TimeoutDisk) {
        self.file = file
        self.mount = mount
        self.disk = disk
    }

    var path: String { file.path }

    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        try disk.run(on: mount, "read", path) { [file] () throws(DiskError) in
            try file.read(at: offset, count: count)
        }
    }

    func write(_ bytes: RawSpan, at offset: Int64) throws(DiskError) {
        // The call may outlive the caller's buffer.
        let copy = unsafe bytes.withUnsafeBytes { unsafe [UInt8]($0) }
        try disk.run(on: mount, "write", path) { [file] () throws(DiskError) in
            try file.write(copy, at: offset)
        }
    }

    func sync() throws(DiskError) {
        try disk.run(on: mount, "sync", path) { [file] () throws(DiskError) in try file.sync() }
    }

    func truncate(to size: Int64) throws(DiskError) {
        try disk.run(on: mount, "truncate", path) { [file] () throws(DiskError) in
            try file.truncate(to: size)
        }
    }

    func size() throws(DiskError) -> Int64 {
        try disk.run(on: mount, "examine", path) { [file] () throws(DiskError) in try file.size() }
    }

    /// While a call is blocked, the file is closed with its last reference instead.
    func close() {
        try? disk.run(on: mount, "close", path) { [file] () throws(DiskError) in file.close() }
    }
}
