import Backup
import ClusterAPI
import DiskIO
import EtcdProto
import FoundationEssentials
import StorageDoubles
import SwiftProtobuf
import TestKit

let orders = ClusterName(name: "orders")
let noon = Timestamp(seconds: 1_795_348_800)

extension MemoryDisk {
    /// A file with this content.
    func file(_ path: String, _ bytes: [UInt8]) throws -> any DiskFile {
        let file = try open(path, .createOrOpen)
        try file.truncate(to: 0)
        try file.write(bytes, at: 0)
        return file
    }

    /// A key ring with one key for each byte. The first key encrypts.
    func ring(_ keys: UInt8...) throws -> KeyRing {
        let lines = keys.map { Data(repeating: $0, count: 32).base64EncodedString() }
        _ = try file("/keys", Array("# ours\n\(lines.joined(separator: "\n"))\n".utf8))
        return try KeyRing(readingFrom: "/keys", on: self)
    }
}

extension BackupSeries {
    /// A series whose clock stands a year after `noon`.
    init(of cluster: ClusterName, in store: any ObjectStore, secondary: (any ObjectStore)? = nil) {
        let time = noon.advanced(by: .seconds(365 * 86_400))
        self.init(of: cluster, in: store, secondary: secondary, now: { time })
    }

    /// Adds a segment without a predecessor to the delta log of a timeline.
    @discardableResult
    func add(_ delta: Delta, to timelineName: String = "u1-1") throws -> DeltaObject {
        let content: [UInt8] = try delta.serializedBytes()
        let part = DeltaObject(
            delta,
            content: content,
            after: DeltaObject.none,
            timelineName: timelineName,
            isSealed: false
        )
        try add(part, part.pack(content, .none, of: cluster))
        return part
    }
}

/// The metadata of a backup that was not taken from a real member.
func backup(
    _ name: String = "full-1",
    at time: Timestamp = noon,
    incarnation: Int = 1,
    _ sums: (snapshot: ObjectFile.FileDigest, object: ObjectFile.FileDigest)? = nil,
    isSealed: Bool = false
) -> Backup {
    Backup(
        name: name,
        of: orders,
        uid: "u1",
        incarnation: incarnation,
        clusterID: "c1",
        time: time,
        cause: .scheduled,
        revision: 7,
        compactRevision: -1,
        hash: 1,
        member: "orders-0",
        etcdVersion: "3.5.26",
        snapshot: sums?.snapshot ?? .init(size: 0, sha256: ""),
        object: sums?.object ?? .init(size: 0, sha256: ""),
        keyID: isSealed ? "k" : nil,
        resource: FieldTree(.map([]))
    )
}

/// A mix of compressible text and incompressible noise.
func content(_ count: Int, _ generator: inout Generator) -> [UInt8] {
    var bytes: [UInt8] = []
    while bytes.count < count {
        let isNoise = generator.chance(0.5)
        let piece = generator.within(1...200_000)
        bytes += isNoise ? generator.bytes(piece / 8) : [UInt8](repeating: 7, count: piece)
    }
    return Array(bytes.prefix(count))
}
