import DiskIO

/// The memory that this member may use. The machine's memory, and the limit of each cgroup above
/// the member, is divided between the members that it covers. The smallest part counts.
package struct MemoryShare: Equatable, Sendable {
    /// `Int.max` if the kernel shows no limit.
    package private(set) var bytes = Int.max
    /// What the other members leave at present, which is more than `bytes` if they are smaller.
    package private(set) var unclaimedBytes = Int.max
    /// The members on this machine, including this one.
    package let members: Int

    /// A cgroup, as the names on the path from the root of its hierarchy.
    private struct Group {
        let isV1: Bool
        let path: [Substring]

        /// Parses `/proc/PID/cgroup`. Where both versions are mounted, memory belongs to v1.
        init?(_ text: String?) {
            let rows = (text ?? "").split(separator: "\n")
                .map { $0.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false) }
                .filter { $0.count == 3 }
            let first = rows.first(where: { MemoryShare.listsMemory($0[1]) })
            guard let row = first ?? rows.first(where: { $0[0] == "0" }) else { return nil }
            isV1 = first != nil
            path = row[2].split(separator: "/")
        }
    }

    /// Reads a file for each process, so keep it off the member's loop.
    static func measure() -> MemoryShare {
        // A file that is missing or hidden sets no limit, or belongs to a process that has ended.
        let processes = (try? FileDisk().list("/proc")) ?? []
        return MemoryShare(processes: processes) { path in
            guard let bytes = try? readInputFile(path, maxSize: 16 << 20) else { return nil }
            return String(decoding: bytes, as: UTF8.self)
        }
    }

    /// - Parameters:
    ///   - processes: The names in `/proc`. Those that run a program of the same name are members.
    ///   - read: Returns the text of a file, if it exists.
    package init(processes: [String], read: (String) -> String?) {
        let name = read("/proc/self/comm")
        var groups: [(group: Group?, bytes: Int)] = []
        for process in processes where name != nil && Int(process) != nil {
            guard read("/proc/\(process)/comm") == name else { continue }
            let used = Self.size("RssAnon:", in: read("/proc/\(process)/status")) ?? 0
            groups.append((Group(read("/proc/\(process)/cgroup")), used))
        }
        members = max(1, groups.count)
        let ownBytes = Self.size("RssAnon:", in: read("/proc/self/status")) ?? 0
        if let total = Self.size("MemTotal:", in: read("/proc/meminfo")) {
            divide(total, between: groups.map(\.bytes), ownBytes)
        }
        guard let own = Group(read("/proc/self/cgroup")),
            let mount = Self.mount(of: own, in: read("/proc/self/mountinfo"))
        else { return }
        let files = own.isV1 ? ["memory.limit_in_bytes"] : ["memory.max", "memory.high"]
        for depth in mount.depth...own.path.count {
            let ancestor = own.path[..<depth]
            let covered = groups.filter { $0.group?.path.starts(with: ancestor) == true }
            let below = own.path[mount.depth..<depth].joined(separator: "/")
            let directory = below.isEmpty ? mount.point : "\(mount.point)/\(below)"
            for file in files {
                // No limit is the word "max" in v2, and a huge number in v1.
                guard let line = read("\(directory)/\(file)")?.split(separator: "\n").first,
                    let limit = Int(line)
                else { continue }
                divide(limit, between: covered.map(\.bytes), ownBytes)
            }
        }
    }

    /// - Parameter used: The memory of each member under the limit, including this one.
    private mutating func divide(_ limit: Int, between used: [Int], _ ownBytes: Int) {
        let part = limit / max(1, used.count)
        let others = used.count > 1 ? max(0, used.reduce(0, +) - ownBytes) : 0
        bytes = min(bytes, part)
        unclaimedBytes = min(unclaimedBytes, max(part, limit - others))
    }

    /// Parses a line such as `MemTotal: 1024 kB`.
    private static func size(_ label: String, in text: String?) -> Int? {
        for line in (text ?? "").split(separator: "\n") {
            let words = line.split(whereSeparator: \.isWhitespace)
            guard words.count == 3, words[0] == label, let size = Int(words[1]) else {
                continue
            }
            return size << 10
        }
        return nil
    }

    /// Where the group's hierarchy is mounted, and the depth of the cgroup that is the mount's
    /// root. A container often sees only its own.
    private static func mount(of group: Group, in mountinfo: String?) -> (
        point: String, depth: Int
    )? {
        for line in (mountinfo ?? "").split(separator: "\n") {
            // As in proc_pid_mountinfo(5): the type, source and options follow a hyphen.
            let fields = line.split(separator: " ")
            guard let hyphen = fields.firstIndex(of: "-"), hyphen > 4, hyphen + 3 < fields.count
            else { continue }
            let type = fields[hyphen + 1]
            let isV1 = type == "cgroup" && listsMemory(fields[hyphen + 3])
            let isWanted = group.isV1 ? isV1 : type == "cgroup2"
            let root: [Substring] = fields[3].split(separator: "/")
            if isWanted, group.path.starts(with: root) { return (String(fields[4]), root.count) }
        }
        return nil
    }

    private static func listsMemory(_ names: Substring) -> Bool {
        names.split(separator: ",").contains(where: { $0 == "memory" })
    }
}
