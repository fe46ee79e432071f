import DiskIO
import Server

/// Creates a file atomically: it gets its name only once it is complete and durable.
enum AtomicFile {
    /// - Parameter body: Fills the file and makes it durable.
    static func make<Result>(
        _ path: String,
        on disk: any Disk,
        _ body: (any DiskFile) throws(Fatal) -> Result
    ) throws(Fatal) -> Result {
        try refuseExisting(path, on: disk)
        let part = path + ".part"
        let parent = "/" + path.split(separator: "/").dropLast().joined(separator: "/")
        let file: any DiskFile
        do throws(DiskError) {
            // Remove the leftovers of an interrupted run.
            try disk.removeAll(part)
            file = try disk.open(part, .create)
        } catch {
            throw .disk(error)
        }
        defer { file.close() }
        let result = try body(file)
        do throws(DiskError) {
            try disk.rename(part, to: path)
            try disk.syncDirectory(parent)
        } catch {
            throw .disk(error)
        }
        return result
    }

    static func refuseExisting(_ path: String, on disk: any Disk) throws(Fatal) {
        do throws(DiskError) {
            guard try disk.status(path) != nil else { return }
        } catch {
            throw .disk(error)
        }
        throw Fatal(
            .dataDirectory,
            "\(path) already exists",
            remedy: "choose a path that does not exist"
        )
    }
}
