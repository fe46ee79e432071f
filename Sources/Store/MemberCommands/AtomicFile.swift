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
        let file = try onDisk { () throws(DiskError) in
            // Remove the leftovers of an interrupted run.
            try disk.removeAll(part)
            return try disk.open(part, .create)
        }
        defer { file.close() }
        let result = try body(file)
        try onDisk { () throws(DiskError) in
            try disk.rename(part, to: path)
            try disk.syncDirectory(parent)
        }
        return result
    }

    static func refuseExisting(_ path: String, on disk: any Disk) throws(Fatal) {
        let status = try onDisk { () throws(DiskError) in try disk.status(path) }
        guard status != nil else { return }
        throw Fatal(
            .dataDirectory,
            "\(path) already exists",
            remedy: "choose a path that does not exist"
        )
    }
}
