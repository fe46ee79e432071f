import Adapters
import ClusterAPI
import ClusterModel
package import Controller
package import DiskIO
import Libc
package import ProcessesAndFiles
import Synchronization

/// Keeps the catalog of specs up to date with files and directories.
package final class SpecWatcher: Sendable {
    /// Absolute paths. A directory stands for the spec files in it.
    private let paths: [String]
    private let disk: any Disk
    private let watch: DirectoryWatch
    private let catalog: Mutex<SpecCatalog>
    /// Held during a scan, so that an older reading never replaces a newer one.
    private let scanning = Mutex(())
    /// Yields after each scan that changed the catalog.
    let changes: AsyncStream<Void>
    private let changed: AsyncStream<Void>.Continuation

    /// How often all files are scanned without a notification. Some file systems do not report
    /// changes made by other hosts.
    private static let interval = Duration.seconds(5)
    private static let pause = Duration.milliseconds(100)

    package init(
        paths: [String],
        catalog: SpecCatalog,
        events: FileEvents,
        disk: any Disk
    ) throws(OperatorError) {
        self.paths = paths.map(absolutePath)
        self.disk = disk
        self.catalog = Mutex(catalog)
        watch = try DirectoryWatch(events: events)
        (changes, changed) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    package var current: SpecCatalog { catalog.withLock { $0 } }

    func forget(_ name: ClusterName) {
        catalog.withLock { $0.forget(name) }
    }

    /// Scans the files whenever they may have changed, until the task is canceled.
    package func run() async {
        while !Task.isCancelled {
            let wait = look()
            await watch.bell.wait(atMost: max(.zero, wait - SpecWatcher.pause))
            // Limits the scan rate for a busy directory, such as /tmp. Cancellation only ends the
            // pause early.
            try? await Task.sleep(for: SpecWatcher.pause)
        }
    }

    /// Returns once the catalog has every edit that was made before the call. Gives up after a few
    /// seconds, because a disk may hang or a file may keep changing.
    package func catchUp() async {
        let isCurrent = Latch()
        let scans = Task {
            await BlockingTaskExecutor.run {
                while !Task.isCancelled {
                    self.look()
                    guard self.current.isSettling else { return }
                    // Cancellation only ends the pause early.
                    try? await Task.sleep(for: SpecWatcher.pause)
                }
            }
            isCurrent.open()
        }
        _ = await isCurrent.wait(atMost: .seconds(5))
        scans.cancel()
    }

    /// Scans all files once, and returns the time until the next scan is due.
    @discardableResult
    package func look() -> Duration {
        scanning.withLock { _ in scan() }
    }

    private func scan() -> Duration {
        var readings: [String: SpecCatalog.FileReadResult] = [:]
        var folders: [String: FileIdentity] = [:]
        var listed: Set<FileIdentity> = []
        var unreadable: [String: String] = [:]
        var skipped: [String] = []
        for path in paths {
            do throws(DiskError) {
                try look(at: path, &readings, &folders, &listed, &skipped)
            } catch {
                unreadable[path] =
                    error.kind == .notFound ? "no such file or directory" : error.description
            }
        }
        let now = monotonicNow()
        let (hasChanged, settlesAt) = catalog.withLock { catalog in
            let before = catalog.declarations
            catalog.look(readings, in: folders, unreadable: unreadable, skipped: skipped, at: now)
            return (before != catalog.declarations, catalog.settlesAt)
        }
        if hasChanged { changed.yield() }
        return settlesAt.map { max(.zero, $0 - now) } ?? SpecWatcher.interval
    }

    /// Throws `.notFound` if a directory has disappeared, which says nothing about its files. A
    /// file that is missing from an existing directory counts as removed.
    private func look(
        at path: String,
        _ readings: inout [String: SpecCatalog.FileReadResult],
        _ folders: inout [String: FileIdentity],
        _ listed: inout Set<FileIdentity>,
        _ skipped: inout [String]
    ) throws(DiskError) {
        let status = try disk.status(path)
        guard let status, status.isDirectory else {
            _ = watch.add(path.parent)
            let isFile = status != nil || SpecFile.isSpec(path.lastComponent)
            guard isFile, let folder = try disk.status(path.parent) else {
                throw DiskError(errno: ENOENT, "find", path)
            }
            folders[path] = folder.identity
            return read(path, into: &readings)
        }
        _ = watch.add(path)
        // A directory may be watched under two names; read its files only once.
        guard listed.insert(status.identity).inserted else { return }
        let names = try disk.list(path)
        skipped += SpecFile.skipNotes(for: names, in: path)
        for name in names where SpecFile.isSpec(name) {
            read("\(path)/\(name)", into: &readings)
        }
        folders[path] = status.identity
    }

    private func read(_ path: String, into readings: inout [String: SpecCatalog.FileReadResult]) {
        do throws(DiskError) {
            // Follow links, and skip those to directories. A dangling link may point to an
            // unmounted disk.
            guard let status = try disk.status(path) else {
                if let target = try disk.target(of: path) {
                    readings[path] = .unreadable("dangling link to \(target)")
                }
                return
            }
            if status.isDirectory { return }
            let bytes = try disk.read(path, maxSize: 1 << 20)
            // A modification time so far off that it overflows counts as just now.
            let (age, overflow) = wallNanoseconds().subtractingReportingOverflow(status.modified)
            readings[path] = .content(bytes, age: overflow ? .zero : .nanoseconds(age))
        } catch {
            // A file that disappeared between the two calls is left to the next scan.
            if error.kind == .notFound { return }
            let remedy = error.isAccessDenied ? "; make it readable for the operator's user" : ""
            readings[path] = .unreadable(error.description + remedy)
        }
    }
}

extension FileStatus {
    var identity: FileIdentity { FileIdentity(device: device, inode: inode) }
}
