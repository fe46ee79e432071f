package import DiskIO

extension Disk {
    /// Copies a directory recursively. That can take minutes, so it yields to other tasks between
    /// chunks.
    package func copy(_ source: String, to target: String) async throws(DiskError) {
        try createDirectory(target)
        for name in try list(source) {
            let (from, to) = ("\(source)/\(name)", "\(target)/\(name)")
            guard let status = try status(from) else { continue }
            if status.isDirectory {
                try await copy(from, to: to)
                continue
            }
            let input = try open(from, .read)
            defer { input.close() }
            let output = try open(to, .create)
            defer { output.close() }
            var offset: Int64 = 0
            while true {
                let piece = try input.read(at: offset, count: 4 << 20)
                if piece.isEmpty { break }
                try output.write(piece, at: offset)
                offset += Int64(piece.count)
                await Task.yield()
            }
            try output.sync()
        }
        try syncDirectory(target)
    }
}
