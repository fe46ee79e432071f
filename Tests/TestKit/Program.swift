import Foundation
import Synchronization

/// A process that a test starts. A test stops its own processes, by process ID.
package final class Program: Sendable {
    package let name: String
    package let pid: Int32
    private let process: Process
    private let transcript: Transcript
    private let command: String

    /// Starts `path` with `arguments`; `environment` is added to the test's own.
    package init(
        _ path: String,
        _ arguments: [String] = [],
        environment: [String: String] = [:],
        directory: String? = nil
    ) throws {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: path)
        process.arguments = arguments
        process.environment = ProcessInfo.processInfo.environment
            .merging(environment) { _, new in new }
        if let directory { process.currentDirectoryURL = URL(fileURLWithPath: directory) }
        process.standardInput = FileHandle.nullDevice
        let transcript = Transcript()
        try Process.oneAtATime {
            process.standardOutput = transcript.collect(into: \.output)
            process.standardError = transcript.collect(into: \.errors)
            try process.run()
        }
        self.name = URL(fileURLWithPath: path).lastPathComponent
        command = ([name] + arguments).joined(separator: " ")
        self.process = process
        self.transcript = transcript
        pid = process.processIdentifier
    }

    /// What it has written to standard output so far.
    package var output: String { transcript.text.output }

    /// What it has written to standard error so far.
    package var errors: String { transcript.text.errors }

    package var isRunning: Bool { process.isRunning }

    /// Sends a signal, unless the process has exited.
    package func signal(_ number: Int32) {
        if process.isRunning { _ = kill(pid, number) }
    }

    /// Waits for the exit and returns the exit code. Death by a signal counts as 128 + its number.
    @discardableResult
    package func waitForExit(within limit: Duration = .seconds(30)) async throws -> Int32 {
        do {
            try await eventually("`\(command)` ends", within: limit) { !self.process.isRunning }
        } catch let error as NotInTime {
            let status = (try? String(contentsOfFile: "/proc/\(pid)/status", encoding: .utf8)) ?? ""
            let state = status.split(separator: "\n").first { $0.hasPrefix("State:") }
            throw NotInTime(description: "\(error) (\(state ?? "the process is gone"))")
        }
        process.waitUntilExit()
        transcript.waitForEnd()
        return process.terminationReason == .uncaughtSignal
            ? 128 + process.terminationStatus : process.terminationStatus
    }

    /// Runs a process to completion.
    package static func run(
        _ path: String,
        _ arguments: [String],
        environment: [String: String] = [:],
        directory: String? = nil,
        within limit: Duration = .seconds(30)
    ) async throws -> Outcome {
        let program = try Program(
            path,
            arguments,
            environment: environment,
            directory: directory
        )
        do {
            let status = try await program.waitForExit(within: limit)
            return Outcome(status: status, output: program.output, errors: program.errors)
        } catch {
            program.signal(SIGKILL)
            throw error
        }
    }

    /// The exit code and output of a finished process.
    package struct Outcome: Sendable {
        package let status: Int32
        package let output: String
        package let errors: String
    }
}

extension Process {
    private static let starting = NSLock()

    /// Every `run()` must be inside this. Foundation learns of an exit when a socket that the child
    /// inherited closes. A child started at the same moment can inherit that socket too, and the
    /// exit then goes unnoticed for as long as that child lives.
    package static func oneAtATime(_ start: () throws -> Void) rethrows {
        try starting.withLock(start)
    }
}

/// The two streams of a program as they grow. Each has a thread of its own that reads it, so that
/// what was written first comes first.
private final class Transcript: Sendable {
    struct Bytes: Sendable {
        var output = Data()
        var errors = Data()
    }

    private let bytes = Mutex(Bytes())
    private let ended = DispatchSemaphore(value: 0)

    var text: (output: String, errors: String) {
        let bytes = bytes.withLock { $0 }
        return (
            String(decoding: bytes.output, as: UTF8.self),
            String(decoding: bytes.errors, as: UTF8.self)
        )
    }

    func collect(into stream: any WritableKeyPath<Bytes, Data> & Sendable) -> Pipe {
        let pipe = Pipe()
        let reader = pipe.fileHandleForReading
        Thread { [self] in
            while true {
                // Blocks until there is data, and returns none at the end of the stream.
                let data = reader.availableData
                if data.isEmpty { break }
                bytes.withLock { $0[keyPath: stream].append(data) }
            }
            ended.signal()
        }.start()
        return pipe
    }

    /// Waits until both streams have been read to their end, five seconds for each at most: a
    /// grandchild that inherited them may hold them open for longer.
    func waitForEnd() {
        for _ in 0..<2 { _ = ended.wait(timeout: .now() + 5) }
    }
}
