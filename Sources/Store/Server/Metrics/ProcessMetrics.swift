import DiskIO
import Glibc
import Prometheus

/// This process's use of CPU, memory and descriptors. A value that `/proc` does not provide is
/// omitted, so that the other metrics remain available.
struct ProcessMetrics {
    /// Computed once: alerts take any change for a restart.
    private let bootTime: Double

    init() {
        var uptime = timespec()
        unsafe clock_gettime(CLOCK_BOOTTIME, &uptime)
        let now = Double(WallClock.milliseconds()) / 1_000
        bootTime = now - Double(uptime.tv_sec) - Double(uptime.tv_nsec) / 1e9
    }

    func export(to out: inout Exposition) {
        exportUsage(to: &out)
        if let descriptors = try? FileDisk().list("/proc/self/fd") {
            // The listing includes its own descriptor.
            for name in ["process_open_fds", "os_fd_used"] {
                out.gauge(name, descriptors.count - 1, "Open file descriptors.")
            }
        }
        exportNetwork(to: &out)
        if let limit = Self.limit("Max address space") {
            out.gauge("process_virtual_memory_max_bytes", limit, "Limit of the address space.")
        }
        if let limit = Self.limit("Max open files") {
            for name in ["process_max_fds", "os_fd_limit"] {
                out.gauge(name, limit, "Limit of open file descriptors.")
            }
        }
    }

    private func exportUsage(to out: inout Exposition) {
        // The second field is the program's name in parentheses, which may contain spaces.
        guard let line = Self.read("stat"), let nameEnd = line.lastIndex(of: ")") else { return }
        let fields = line[nameEnd...].split(separator: " ")
        /// Fields are numbered as in proc_pid_stat(5).
        func field(_ number: Int) -> Int? {
            number - 2 < fields.count ? Int(fields[number - 2]) : nil
        }
        guard let user = field(14), let system = field(15), let start = field(22),
            let virtualBytes = field(23), let residentPages = field(24)
        else { return }
        let ticksPerSecond = Double(sysconf(Int32(_SC_CLK_TCK)))
        let residentBytes = residentPages * sysconf(Int32(_SC_PAGESIZE))
        out.begin("process_cpu_seconds_total", .counter, "User and system CPU time.")
        out.add(seconds: Double(user + system) / ticksPerSecond)
        out.begin("process_start_time_seconds", .gauge, "Start of the process, in Unix time.")
        out.add(seconds: bootTime + Double(start) / ticksPerSecond)
        out.gauge("process_resident_memory_bytes", residentBytes, "Resident memory.")
        out.gauge("process_virtual_memory_bytes", virtualBytes, "Address space, with LMDB's map.")
    }

    /// As in Go's client, these count the whole network namespace.
    private func exportNetwork(to out: inout Exposition) {
        let rows = (Self.read("net/netstat")?.split(separator: "\n") ?? [])
            .filter { $0.hasPrefix("IpExt:") }.map { $0.split(separator: " ") }
        guard rows.count == 2 else { return }
        for (name, value) in zip(rows[0], rows[1]) where name == "InOctets" || name == "OutOctets" {
            guard let bytes = UInt64(value) else { continue }
            let direction = name == "InOctets" ? "receive" : "transmit"
            out.counter("process_network_\(direction)_bytes_total", bytes, "Bytes of IP packets.")
        }
    }

    private static func limit(_ title: String) -> UInt64? {
        let lines = read("limits")?.split(separator: "\n") ?? []
        guard let line = lines.first(where: { $0.hasPrefix(title) }) else { return nil }
        let soft = line.dropFirst(title.count).split(separator: " ").first
        return soft == "unlimited" ? .max : soft.flatMap { UInt64($0) }
    }

    private static func read(_ name: String) -> String? {
        // Files in `/proc` report size 0, which `Disk` disregards only for small reads.
        guard let bytes = try? FileDisk().read("/proc/self/\(name)", maxSize: 8 << 10) else {
            return nil
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
