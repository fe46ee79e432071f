import Cryptography
import EtcdProto
import FoundationEssentials
import SwiftProtobuf

/// A snapshot of a simulated member: one command per line, padded to whole pages like a real
/// database file.
package struct SimulatedSnapshot {
    let commands: [Command]

    package init(_ commands: [Command]) { self.commands = commands }

    package init(reading bytes: [UInt8]) {
        let pages = bytes.prefix(bytes.count - (bytes.count % 512 == 32 ? 32 : 0))
        commands = pages.split(separator: UInt8(ascii: "\n")).map { Command(Array($0)) }
    }

    package var bytes: [UInt8] {
        let lines = commands.flatMap { $0.bytes + [UInt8(ascii: "\n")] }
        let page = 512
        return lines + Array(repeating: UInt8(ascii: "\n"), count: page - lines.count % page)
    }

    /// The bytes as a member streams them, with a trailing checksum.
    var streamed: [UInt8] {
        var hash = SHA256()
        hash.update(data: bytes)
        return bytes + hash.finalize()
    }

    /// Applies the missing changes of a delta log segment, up to revision `limit`.
    func applying(_ segment: [UInt8], upTo limit: Int64 = .max) -> SimulatedSnapshot {
        guard let delta = try? Delta(serializedBytes: segment) else {
            fatalError("a verified delta log segment cannot be decoded")
        }
        let reached = story.revision
        if delta.events.isEmpty, delta.moments.isEmpty, delta.last > reached {
            return SimulatedSnapshot(commands + [.begin(revision: min(delta.last, limit))])
        }
        let changes = delta.events.filter {
            $0.kv.modRevision > reached && $0.kv.modRevision <= limit
        }
        let added = changes.map { event -> Command in
            let key = String(decoding: event.kv.key, as: UTF8.self)
            let value = String(decoding: event.kv.value, as: UTF8.self)
            return event.type == .put ? .put(key: key, value: value) : .delete(key: key)
        }
        return SimulatedSnapshot(commands + added + delta.authRows.map { Command(Array($0.value)) })
    }

    /// The segment that `snapshot users` writes.
    var usersSegment: [UInt8] {
        let users = story.auth
        var row = AuthRow()
        row.value = Data(Command.auth(users).bytes)
        var delta = Delta()
        (delta.authRevision, delta.authRows) = (users.revision, [row])
        guard let bytes: [UInt8] = try? delta.serializedBytes() else {
            fatalError("a segment cannot be encoded")
        }
        return bytes
    }

    /// The snapshot truncated after `revision`.
    func upTo(_ revision: Int64) -> SimulatedSnapshot {
        var story = Replica.AppliedState()
        let kept = commands.prefix { command in
            story.apply(command)
            return story.revision <= revision
        }
        return SimulatedSnapshot(Array(kept))
    }

    /// The revision at which each key was last written.
    var modRevisions: [String: Int64] {
        var story = Replica.AppliedState()
        var revisions: [String: Int64] = [:]
        for command in commands {
            story.apply(command)
            if case .put(let key, _) = command { revisions[key] = story.revision }
        }
        return revisions.filter { story.store[$0.key] != nil }
    }

    /// The keys in order, with their values and mod revisions.
    var pairs: [KeyValue] {
        let revisions = modRevisions
        return story.store.sorted { $0.key < $1.key }.map { key, value in
            var pair = KeyValue()
            (pair.key, pair.value) = (Data(key.utf8), Data(value.utf8))
            pair.modRevision = revisions[key] ?? 0
            return pair
        }
    }

    /// The revision at which each key was created, in the order of the keys.
    var creations: [(key: String, revision: Int64)] {
        var story = Replica.AppliedState()
        var revisions: [String: Int64] = [:]
        for command in commands {
            var created: String?
            if case .put(let key, _) = command, story.store[key] == nil { created = key }
            story.apply(command)
            if let created { revisions[created] = story.revision }
        }
        return revisions.filter { story.store[$0.key] != nil }.map { ($0.key, $0.value) }
            .sorted { $0.key < $1.key }
    }

    package var story: Replica.AppliedState {
        commands.reduce(into: Replica.AppliedState()) { $0.apply($1) }
    }
}
