import Adapters
import ClusterAPI
import Controller
import DiskIO
import EtcdProto
import FoundationEssentials
import ProcessesAndFiles
import SimulationKit
import SwiftProtobuf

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
        compacts: Bool,
        as output: String
    ) async throws(OperatorError) {
        if compacts { world.stage.count(.replayCompacted) }
        try run { () throws(DiskError) in
            try disk.replace(output, with: read(base, deltas, upTo: revision).streamed)
        }
    }

    private func read(_ base: String, _ deltas: String, upTo revision: Int64) throws(DiskError)
        -> SimulatedSnapshot
    {
        let limit = world.site?.bug == .dropsLastChange ? revision - 1 : revision
        var snapshot = try read(base).upTo(limit)
        for name in try disk.list(deltas).sorted() {
            snapshot = snapshot.applying(try disk.read("\(deltas)/\(name)"), upTo: limit)
        }
        return snapshot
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
        _ old: ComparedFiles,
        _ new: ComparedFiles,
        in spans: [KeySpan],
        asJSON: Bool
    ) async throws(OperatorError) -> any DiskFile {
        try run { () throws(DiskError) in
            let (from, to) = (try pairs(in: old), try pairs(in: new))
            let keys = Set(from.keys).union(to.keys).sorted { $0.lexicographicallyPrecedes($1) }
            var lines: [UInt8] = []
            for key in keys where from[key]?.value != to[key]?.value {
                guard spans.contains(where: { $0.contains(key) }) else { continue }
                let change = Change(
                    change: from[key] == nil ? "+" : to[key] == nil ? "-" : "~",
                    key: key,
                    after: to[key]?.value,
                    modRevision: from[key]?.modRevision
                )
                lines += JSON.encode(change, pretty: false) + [UInt8(ascii: "\n")]
            }
            try disk.replace(new.path + ".out", with: lines)
            return try disk.open(new.path + ".out", .read)
        }
    }

    private func pairs(in files: ComparedFiles) throws(DiskError) -> [Data: KeyValue] {
        var pairs: [KeyValue] = []
        if try disk.status(files.path)?.isDirectory == true {
            for name in try disk.list(files.path) {
                let bytes = try disk.read("\(files.path)/\(name)")
                guard let page = try? RangeResponse(serializedBytes: bytes) else {
                    fatalError("a saved range response cannot be decoded")
                }
                pairs += page.kvs
            }
        } else if let deltas = files.deltas {
            pairs = try read(files.path, deltas, upTo: files.revision ?? .max).pairs
        } else {
            pairs = try read(files.path).upTo(files.revision ?? .max).pairs
        }
        return Dictionary(uniqueKeysWithValues: pairs.map { ($0.key, $0) })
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
