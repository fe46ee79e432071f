import Adapters
import Controller
import DiskIO
import FoundationEssentials
import ProcessesAndFiles
import SimulationKit

/// The commands of `etcd-member` that read snapshot files.
struct SimulatedSnapshotTools: SnapshotTools {
    unowned let world: OperatorWorld
    let disk: SimulatedDisk

    func facts(of path: String) async throws(OperatorError) -> SnapshotFacts {
        await world.delay()
        return try run { () throws(DiskError) in try read(path).facts }
    }

    func rewind(
        _ base: String,
        _ deltas: String,
        to revision: Int64,
        as output: String
    ) async throws(OperatorError) {
        let limit = world.site?.bug == .dropsLastChange ? revision - 1 : revision
        try run { () throws(DiskError) in
            var snapshot = try read(base).upTo(limit)
            for name in try disk.list(deltas).sorted() {
                snapshot = snapshot.applying(try disk.read("\(deltas)/\(name)"), upTo: limit)
            }
            try disk.replace(output, with: snapshot.streamed)
        }
    }

    func revokeLeases(
        in base: String,
        raisingTo revision: Int64,
        as output: String
    ) async throws(OperatorError) {
        let added: [Command] = [.revokeLeases, .begin(revision: revision)]
        try run { () throws(DiskError) in
            let commands = try read(base).commands
            try disk.replace(output, with: SimulatedSnapshot(commands + added).streamed)
        }
    }

    func extractUsers(from path: String, as output: String) async throws(OperatorError) {
        await world.delay()
        world.stage.count(.usersLogged)
        try run { () throws(DiskError) in try disk.replace(output, with: read(path).usersSegment) }
    }

    private struct Creation: Encodable {
        let key: Data
        let createRevision: Int64
    }

    func creations(in path: String) async throws(OperatorError) -> any DiskFile {
        world.stage.count(.externalKeysCompared)
        return try run { () throws(DiskError) in
            let lines = try read(path).creations.flatMap { key, revision in
                let creation = Creation(key: Data(key.utf8), createRevision: revision)
                return JSON.encode(creation, pretty: false) + [UInt8(ascii: "\n")]
            }
            try disk.replace(path + ".out", with: lines)
            return try disk.open(path + ".out", .read)
        }
    }

    private struct Change: Encodable {
        let change: String
        let key: Data
        let after: Data?
        let modRevision: Int64?
    }

    func difference(
        _ old: String,
        _ new: String,
        prefix: String,
        asJSON: Bool
    ) async throws(OperatorError) -> any DiskFile {
        try run { () throws(DiskError) in
            let present = try read(old)
            let (from, to) = (present.story.store, try read(new).story.store)
            let revisions = present.modRevisions
            var lines: [UInt8] = []
            for key in Set(from.keys).union(to.keys).sorted()
            where key.hasPrefix(prefix) && from[key] != to[key] {
                let change = Change(
                    change: from[key] == nil ? "+" : to[key] == nil ? "-" : "~",
                    key: Data(key.utf8),
                    after: to[key].map { Data($0.utf8) },
                    modRevision: revisions[key]
                )
                lines += JSON.encode(change, pretty: false) + [UInt8(ascii: "\n")]
            }
            try disk.replace(new + ".out", with: lines)
            return try disk.open(new + ".out", .read)
        }
    }

    private func read(_ path: String) throws(DiskError) -> SimulatedSnapshot {
        SimulatedSnapshot(reading: try disk.read(path))
    }

    private func run<Result>(_ tool: () throws(DiskError) -> Result) throws(OperatorError) -> Result
    {
        do throws(DiskError) {
            return try tool()
        } catch {
            throw OperatorError(.process, error.description)
        }
    }
}

extension SimulatedSnapshot {
    var facts: SnapshotFacts {
        let story = story
        return SnapshotFacts(hash: story.hash, hashRevision: story.revision, compactRevision: 0)
    }
}
