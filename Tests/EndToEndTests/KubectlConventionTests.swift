import Foundation
import TestKit
import Testing

/// kubectl's spellings, tried on the stopped clusters `encrypted` and `plain` of a stored release.
@Suite(.timeLimit(.minutes(2))) struct KubectlConventionTests {
    private static let clusters = "etcdcluster/encrypted\netcdcluster/plain\n"

    private func unpackFixture() async throws -> TemporaryDirectory {
        let directory = try TemporaryDirectory("etcd-operator-kubectl")
        let archive = "\(repositoryRoot())/Tests/EndToEndTests/Testdata/releases/502078e.tar.gz"
        let unpacked = try await Program.run(
            try #require(installed("tar")),
            ["--extract", "--no-same-owner", "--file", archive, "--directory", directory.path]
        )
        try #require(unpacked.status == 0, "\(unpacked.errors)")
        return directory
    }

    private func run(
        _ line: String,
        in directory: TemporaryDirectory
    ) async throws -> Program.Outcome {
        try await Program.run(
            "\(builtPrograms())/etcd-operator",
            line.split(separator: " ").map { String($0) },
            environment: ["ETCD_OPERATOR_STATE_DIR": "\(directory.path)/state"],
            directory: directory.path
        )
    }

    @Test func `options and resource names are accepted as kubectl spells them`() async throws {
        let directory = try await unpackFixture()
        defer { directory.remove() }
        let cases: [(String, String)] = [
            ("get ec -oname", Self.clusters), ("get ec -Ao=name", Self.clusters),
            ("-ndefault --state-dir state get ec -Aoname", Self.clusters),
            ("get ec -no default name", Self.clusters), ("-n get get ec -oname", ""),
            ("get ec -nshop", ""), ("get ec -ltier=gold", ""), ("down -l tier", ""),
            ("get ec -oname -ltier!=gold", Self.clusters), ("get all -oname", Self.clusters),
            ("get etcdclusters.etcd-operator.dev -oname", Self.clusters),
            ("get ec encrypted plain -oname", Self.clusters),
            ("get ec/plain member/plain-1 -oname", "etcdcluster/plain\nmember/plain-1\n"),
            ("get members encrypted -oname", "member/encrypted-0\n"),
        ]
        for (line, expected) in cases {
            let outcome = try await run(line, in: directory)
            #expect(outcome.status == 0, "\(line): \(outcome.errors)")
            #expect(outcome.output == expected, "\(line)")
        }
        let starts: [(String, String)] = [
            ("get ec --no-headers", "encrypted "), ("get all --no-headers", "etcdcluster/"),
            ("get members -A --no-headers", "default "), ("get events", "TIME "),
            ("get events plain --no-headers", "2026-"), ("journal plain --no-headers", "2026-"),
            ("get member plain-0 -oyaml", "namespace: default\ncluster: plain\n"),
            ("get ec,members -oyaml", "apiVersion: v1\nkind: List\n"),
            ("backup -n default list plain -f moved.yaml --no-headers", "full-"),
        ]
        try copySpec(
            to: "moved.yaml",
            in: directory,
            "/var/tmp/etcd-operator-fixture",
            directory.path
        )
        for (line, expected) in starts {
            let outcome = try await run(line, in: directory)
            #expect(outcome.output.hasPrefix(expected), "\(line): \(outcome)")
        }
    }

    @Test func `usage errors name the invalid argument and exit with 2`() async throws {
        let directory = try await unpackFixture()
        defer { directory.remove() }
        let cases: [(String, String)] = [
            ("gte ec -oyaml", "\"gte\" for etcd-operator; did you mean \"get\"?"),
            ("-n shop backup lst plain", "did you mean \"list\"?"),
            ("status", "did you mean \"describe\"?"),
            ("stop plain", "did you mean \"down\"?"), ("rm plain", "did you mean \"delete\"?"),
            ("start plain", "did you mean \"up\" or \"run\"?"),
            ("restart plain", "did you mean \"rollout restart\"?"),
            ("ls", "did you mean \"get\"?"),
            ("backup stop", "run `etcd-operator backup --help`"),
            ("frobnicate -f x", "unknown command \"frobnicate\""),
            ("--context prod get ec", "--context"), ("down -nshop", "expected either NAME"),
            ("get ec -l a=b=c", "--selector: expected"), ("get ec plain -l a", "with a name"),
            ("get membrs plain", "did you mean \"members\"?"), ("get all -w", "one kind"),
        ]
        for (line, expected) in cases {
            let outcome = try await run(line, in: directory)
            #expect(outcome.status == 2, "\(line)")
            #expect(outcome.errors.contains(expected), "\(line): \(outcome.errors)")
        }
    }

    @Test func `the wide table adds the age of the last backup after its reason`() async throws {
        let directory = try await unpackFixture()
        defer { directory.remove() }
        let outcome = try await run("get ec plain -o wide", in: directory)
        let rows = outcome.output.split(separator: "\n").map { $0.split(separator: " ") }
        try #require(rows.count == 2, "\(outcome)")
        #expect(rows[0].suffix(3).joined(separator: " ") == "BACKUP BACKUP AGE")
        #expect(rows[1].dropLast().last?.first?.isLetter == true, "\(outcome)")
        #expect(rows[1].last?.first?.isNumber == true, "\(outcome)")
    }

    @Test func `a command says once which date it takes a time of day to mean`() async throws {
        let directory = try await unpackFixture()
        defer { directory.remove() }
        let outcome = try await run("restore absent --to 17:56:43Z -ndefault --plan", in: directory)
        let notes = outcome.errors.split(separator: "\n").filter { $0.hasPrefix("note: 17:56:43Z") }
        try #require(notes.count == 1, "\(outcome)")
        #expect(notes[0].contains("T17:56:43Z, "))
    }

    @Test
    func `validate and diff take files with -f, and diff shows changes from the applied spec`()
        async throws
    {
        let directory = try await unpackFixture()
        defer { directory.remove() }
        try copySpec(to: "five.yaml", in: directory, "replicas: 3", "replicas: 5")
        let validated = try await run("validate -f five.yaml -fspecs/encrypted.yaml", in: directory)
        #expect(validated.output.contains("2 files, 2 clusters"), "\(validated)")
        let same = try await run("diff -f specs", in: directory)
        #expect(same.status == 0 && same.output.isEmpty, "\(same)")
        let changed = try await run("diff -f five.yaml --no-headers", in: directory)
        let words: [String] = changed.output.split { $0.isWhitespace }.map { String($0) }
        #expect(changed.status == 1)
        #expect(words == ["plain", "spec.replicas", "5", "3"], "\(changed)")
    }

    private func copySpec(
        to name: String,
        in directory: TemporaryDirectory,
        _ old: String,
        _ new: String
    ) throws {
        let bytes = try readFile("\(directory.path)/specs/plain.yaml")
        let text = String(decoding: bytes, as: UTF8.self).replacing(old, with: new)
        try Data(text.utf8).write(to: URL(fileURLWithPath: "\(directory.path)/\(name)"))
    }
}
