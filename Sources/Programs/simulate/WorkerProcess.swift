import Foundation
import Glibc
import SimulationKit

/// The parent's handle on a child process that runs seeds.
final class WorkerProcess {
    private let process = Process()
    private let output = Pipe()
    private let errors = Pipe()
    private var unread: [UInt8] = []
    private var errorOutput: [UInt8] = []
    /// Reset whenever the process prints.
    private var watchdog: Watchdog
    private var timeout: Violation?
    /// The seed that it is running.
    private(set) var seed: UInt64
    private(set) var hasEnded = false
    /// The seeds left, this one included.
    private(set) var left: UInt64
    private(set) var story: [String] = []

    init(first: UInt64, count: UInt64, _ overrides: Overrides, tellsStory: Bool = false) throws {
        seed = first
        left = count
        process.executableURL = URL(fileURLWithPath: "/proc/self/exe")
        process.arguments =
            ["--worker", "--first", "\(first)", "--seeds", "\(count)"]
            + (tellsStory ? ["--story"] : []) + overrides.arguments.map(Self.unquoted)
        process.standardInput = FileHandle.nullDevice
        process.standardOutput = output
        process.standardError = errors
        try process.run()
        watchdog = Watchdog(pid: process.processIdentifier)
    }

    /// Strips shell quoting, since no shell is involved here.
    private static func unquoted(_ word: String) -> String {
        word.hasPrefix("'") ? String(word.dropFirst().dropLast()) : word
    }

    var outputDescriptor: Int32 { output.fileHandleForReading.fileDescriptor }
    var errorDescriptor: Int32 { errors.fileHandleForReading.fileDescriptor }

    /// Returns the reports received so far. Sets `hasEnded` at end of file, and reports a seed that
    /// crashed the process as a violation.
    func read() -> [Report] {
        errorOutput += Self.available(errorDescriptor) ?? []
        if errorOutput.count > 1 << 16 { errorOutput.removeFirst(errorOutput.count - (1 << 16)) }
        guard let bytes = Self.available(outputDescriptor) else { return finish() }
        if !bytes.isEmpty { watchdog = Watchdog(pid: process.processIdentifier) }
        unread += bytes
        var reports: [Report] = []
        while let end = unread.firstIndex(of: UInt8(ascii: "\n")) {
            let line = String(decoding: unread[..<end], as: UTF8.self)
            unread.removeSubrange(...end)
            if let report = take(line) { reports.append(report) }
        }
        if let message = watchdog.check() {
            timeout = Violation("a seed ends", message)
            _ = kill(process.processIdentifier, SIGKILL)
        }
        return reports
    }

    private func take(_ line: String) -> Report? {
        if line.hasPrefix("begin ") {
            seed = UInt64(line.dropFirst(6)) ?? seed
        } else if line.hasPrefix("story ") {
            story.append(String(line.dropFirst(6)))
        } else if line.hasPrefix("end "), let report = Report(line: line.dropFirst(4)) {
            left -= 1
            return report
        }
        return nil
    }

    private func finish() -> [Report] {
        process.waitUntilExit()
        errorOutput += Self.available(errorDescriptor) ?? []
        hasEnded = true
        try? output.fileHandleForReading.close()
        try? errors.fileHandleForReading.close()
        if process.terminationReason == .exit, process.terminationStatus == 0 { return [] }
        let violation = timeout ?? Violation("no invariant breaks", reason)
        defer { left -= min(left, 1) }
        return [
            Report(
                seed: seed,
                digest: 0,
                events: 0,
                virtualMicros: 0,
                operations: 0,
                faults: Counts(),
                occasions: Counts(),
                violation: violation
            )
        ]
    }

    /// The process's fatal error message or last line of standard error, else its exit status.
    private var reason: String {
        let lines = String(decoding: errorOutput, as: UTF8.self).split(separator: "\n")
        let fatal = lines.last { $0.contains("Fatal error") } ?? lines.last
        let how = process.terminationReason == .exit ? "exited with code" : "was killed by signal"
        return fatal.map(String.init) ?? "the worker process \(how) \(process.terminationStatus)"
    }

    func end() {
        if process.isRunning { _ = kill(process.processIdentifier, SIGKILL) }
        process.waitUntilExit()
    }

    /// The bytes readable without blocking; nil at end of file.
    private static func available(_ descriptor: Int32) -> [UInt8]? {
        var state = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        var bytes: [UInt8] = []
        while unsafe poll(&state, 1, 0) > 0 {
            var chunk = [UInt8](repeating: 0, count: 1 << 16)
            let count = unsafe Glibc.read(descriptor, &chunk, chunk.count)
            if count <= 0 { return bytes.isEmpty ? nil : bytes }
            bytes += chunk[..<count]
        }
        return bytes
    }
}
