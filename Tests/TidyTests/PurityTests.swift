import Testing

/// Decision logic and simulated worlds are deterministic.
@Suite struct PurityTests {
    static let pure = [
        "Raft", "Keyspace", "ClusterModel", "Rules", "YAML", "ClusterAPI", "Encoding",
        "StorageDoubles",
        "KeyspaceDoubles", "Prometheus", "StatusPage",
    ]
    /// Targets that must be deterministic. They may log, but use nothing else from outside.
    static let deterministic = [
        "SeededRandom", "SimulationKit", "StoreSimulator", "OperatorSimulator",
        "KubernetesSimulator",
        "Simulator",
    ]
    /// The operator's own tasks, run by the world itself in a fixed order.
    static let withTasks = ["OperatorSimulator", "KubernetesSimulator"]

    @Test(arguments: pure)
    func `a side-effect-free target imports no module for I/O, clocks or randomness`(target: String)
        throws
    {
        let banned = [
            "Essentials", "Foundation", "Dispatch", "NIOCore", "NIOPosix", "NIOHTTP1", "Logging",
            "Synchronization",
        ]
        for file in try SourceTree.swift(of: target) {
            #expect(file.imports.filter(banned.contains).isEmpty, "\(file.path)")
        }
    }

    @Test(arguments: deterministic)
    func `a simulator target imports no module for I/O, clocks or randomness`(target: String) throws
    {
        let banned = [
            "Essentials", "Foundation", "Dispatch", "Glibc", "Libc", "NIOCore", "NIOPosix",
            "Synchronization",
        ]
        for file in try SourceTree.swift(of: target) {
            #expect(file.imports.filter(banned.contains).isEmpty, "\(file.path)")
        }
    }

    @Test(arguments: pure + deterministic)
    func `a deterministic target uses no clock, task or system randomness`(target: String) throws {
        let banned = [
            "async", "await", "Task", "Date", "ContinuousClock", "SuspendingClock", "DispatchQueue",
            "SystemRandomNumberGenerator", "clock_gettime", "Thread",
        ]
        for file in try SourceTree.swift(of: target)
        where !PurityTests.withTasks.contains(target) {
            for (number, line) in file.lines.enumerated() {
                let found = words(line).filter(banned.contains)
                #expect(found.isEmpty, "\(file.path):\(number + 1): \(line)")
            }
        }
    }

    /// The words of a line's code, without its comment and string literals.
    private func words(_ line: String) -> [String] {
        let code = line.split(separator: "//", omittingEmptySubsequences: false).first ?? ""
        let parts = code.split(separator: "\"", omittingEmptySubsequences: false)
        let outside = parts.enumerated().filter { $0.offset.isMultiple(of: 2) }.map(\.element)
        return outside.joined(separator: " ")
            .split { !$0.isLetter && !$0.isNumber && $0 != "_" }.map(String.init)
    }
}
