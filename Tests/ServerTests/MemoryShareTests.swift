import Server
import Testing

@Suite struct MemoryShareTests {
    private static let v2 = "30 24 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw\n"

    /// The share in MiB of the first member, on a machine with 6 GiB and one other process.
    private func share(cgroups: [String], mounts: String, limits: [String: String]) -> Int {
        var files = [
            "/proc/meminfo": "MemTotal:        6291456 kB\nMemFree:         1 kB\n",
            "/proc/self/comm": "etcd-member\n",
            "/proc/self/cgroup": cgroups[0],
            "/proc/self/mountinfo": mounts,
            "/proc/99/comm": "etcd-operator\n",
            "/proc/99/cgroup": cgroups[0],
        ]
        var processes = ["self", "meminfo", "99", "100"]
        for (number, cgroup) in cgroups.enumerated() {
            processes.append("\(number)")
            files["/proc/\(number)/comm"] = "etcd-member\n"
            files["/proc/\(number)/cgroup"] = cgroup
        }
        for (path, limit) in limits { files["/sys/fs/cgroup/\(path)"] = "\(limit)\n" }
        let measured = MemoryShare(processes: processes) { files[$0] }
        #expect(measured.members == cgroups.count)
        return measured.bytes >> 20
    }

    @Test(arguments: [("max", "max", 6_144), ("536870912", "max", 512), ("max", "1048576", 1)])
    func `a container has its limit on cgroup v2`(hard: String, soft: String, expected: Int) {
        let limits = ["memory.max": hard, "memory.high": soft]
        #expect(share(cgroups: ["0::/\n"], mounts: Self.v2, limits: limits) == expected)
    }

    @Test(arguments: [("/", "memory/pods/a/"), ("/pods/a", "memory/")])
    func `cgroup v1 counts where both are mounted`(root: String, directory: String) {
        let mounts = """
            37 36 0:33 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu
            38 36 0:42 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw
            40 36 0:36 \(root) /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory
            """
        let cgroups = ["4:memory:/pods/a\n1:cpu:/\n0::/\n"]
        let file = directory + "memory.limit_in_bytes"
        #expect(share(cgroups: cgroups, mounts: mounts, limits: [file: "209715200"]) == 200)
        let none = [file: "9223372036854771712"]
        #expect(share(cgroups: cgroups, mounts: mounts, limits: none) == 6_144)
    }

    @Test func `members share each limit that covers them, and the machine`() {
        let cgroups = ["0::/etcd/a\n", "0::/etcd/b\n", "0::/etcd-other\n"]
        #expect(share(cgroups: cgroups, mounts: Self.v2, limits: [:]) == 2_048)
        var limits = ["etcd/memory.max": "1073741824"]
        #expect(share(cgroups: cgroups, mounts: Self.v2, limits: limits) == 512)
        limits["etcd/a/memory.max"] = "209715200"
        #expect(share(cgroups: cgroups, mounts: Self.v2, limits: limits) == 200)
    }

    @Test(arguments: [(100, 2_872), (1_000, 1_072), (1_400, 1_024)])
    func `an index may take what the other members leave`(each: Int, expected: Int) {
        let share = MemoryShare(processes: ["1", "2", "3"]) { path in
            if path == "/proc/meminfo" { return "MemTotal:  3145728 kB\n" }
            if path.hasSuffix("/status") {
                return "Name:\tetcd-member\nRssAnon:\t  \(each << 10) kB\n"
            }
            return path.hasSuffix("/comm") ? "etcd-member\n" : nil
        }
        #expect((share.bytes >> 20, share.unclaimedBytes >> 20) == (1_024, expected))
    }

    @Test func `without the kernel's files a member has the largest budget`() {
        let unknown = MemoryShare(processes: []) { _ in nil }
        #expect(unknown.members == 1)
        #expect(MemoryBudget(share: unknown.bytes) == MemoryBudget(share: 4 << 30))
    }

    @Test(arguments: [64, 200, 512, 4_096])
    func `the parts of the budget take at most half of the share`(mebibytes: Int) {
        let budget = MemoryBudget(share: mebibytes << 20)
        let writes = budget.pendingBytes + budget.waitingBytes
        let sum = writes + budget.responseBytes + budget.watchBytes
        #expect(sum <= mebibytes << 19)
    }
}
