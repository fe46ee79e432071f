import Controller
import DiskIO
import Machine
import TestKit
import Testing

/// A binary laid out as by `.ci/package`: reached through a link, with its libraries beside it.
@Suite struct BundledRuntimeTests {
    /// The name is the start of the SHA-256 of "onetwo".
    private static let runtime = "member-runtime/25b6746d5172ed63"
    private let disk = FileDisk()

    private func install(in root: String, secondLibrary: String) throws -> MemberProgram {
        let libraries = "\(root)/lib/\(Self.runtime)"
        try disk.createDirectory(libraries)
        try disk.replace("\(libraries)/a.so", with: Array("one".utf8))
        try disk.replace("\(libraries)/b.so", with: Array(secondLibrary.utf8))
        try disk.replace("\(root)/lib/member", with: Array("#!/bin/sh\n".utf8), permissions: 0o755)
        if try disk.target(of: "\(root)/member") == nil {
            try disk.link("\(root)/member", to: "\(root)/lib/member")
        }
        return MemberProgram(
            folder: "\(root)/bin",
            embedded: "\(root)/member",
            on: disk,
            events: try FileEvents()
        )
    }

    @Test func `rule 35: a pinned binary keeps its libraries when the package is gone`() throws {
        let folder = try TemporaryDirectory("runtime")
        defer { folder.remove() }
        let programs = try install(in: folder.path, secondLibrary: "two")
        let pinned = try programs.pin(programs.embeddedPath)
        try disk.removeAll("\(folder.path)/lib")

        let directory = try programs.path(of: pinned, from: programs.embeddedPath).parent
        #expect(try disk.read("\(directory)/\(Self.runtime)/a.so") == Array("one".utf8))
        #expect(try disk.read("\(directory)/\(Self.runtime)/b.so") == Array("two".utf8))
    }

    @Test func `a binary is not pinned until its libraries are completely installed`() throws {
        let folder = try TemporaryDirectory("runtime")
        defer { folder.remove() }
        let programs = try install(in: folder.path, secondLibrary: "tw")
        let error = #expect(throws: OperatorError.self) { try programs.pin(programs.embeddedPath) }
        #expect(error?.description.contains("corrupt or being upgraded") == true)

        _ = try install(in: folder.path, secondLibrary: "two")
        let pinned = try programs.pin(programs.embeddedPath)
        let directory = try programs.path(of: pinned, from: programs.embeddedPath).parent
        #expect(try disk.read("\(directory)/\(Self.runtime)/b.so") == Array("two".utf8))
    }
}
