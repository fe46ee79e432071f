import Adapters
import ClusterAPI
import ClusterModel
import TestKit
import Testing

/// The record's coding is written by hand, so a new property could be left out of it.
@Suite struct RecordCodingTests {
    @Test func `a cluster record with every property set survives a JSON round trip`() throws {
        var full = try Self.fullRecord()
        full.ownUsers = ["a"]
        // `illegalChange` is never stored.
        let unset = Mirror(reflecting: full).children.filter { Self.isNil($0.value) }
        #expect(unset.map(\.label) == ["illegalChange"], "give it a value in fullRecord()")
        let stored = JSON.encode(full, pretty: false)
        #expect(try JSON.decode(ClusterRecord.self, from: stored) == full)
    }

    /// Some properties can be set only by decoding, so all are added to a plain record's JSON.
    private static func fullRecord() throws -> ClusterRecord {
        let plain = Sample.record(.serving)
        let time = Timestamp(seconds: 1)
        let timeline = TimelineID(uid: plain.uid, incarnation: 1)
        let loss = DataLossStatus(
            incarnation: 1,
            time: time,
            source: "a",
            highest: (2, time),
            recovered: (1, time)
        )
        let adoption = Adoption(
            statefulSet: "a",
            headlessService: "a",
            podLabels: [:],
            portNames: [:],
            budgetName: nil
        )
        let rollout = Rollout(target: plain.applied, goal: plain.applied, program: "a", sha256: "b")
        let fields: [String: String] = [
            "skippedIncarnations": "[2]", "desiredBefore": #""down""#, "vacatedPorts": "[2379]",
            "strangers": "[]", "users": "{}", "replaced": "[]", "unusedSeeds": #"["a"]"#,
            "raftPosition": #"{"term":1,"index":2,"revision":3}"#, "restores": "[]",
            "refusedRestores": "[]", "predecessors": #"["a"]"#,
            "restoreBeforeStart": #""back""#,
            "ledgerVersion": "1", "formerRestarts": #"["a"]"#, "scheduleOffset": "3",
            "sourceFolder": #"{"device":1,"inode":2}"#,
            "spentRestore": #""a""#,
            "credentialCopies": #"[{"namespace":"n","secret":"s","user":"u"}]"#,
            "origins": json([TimelineOrigin(timeline, .empty, began: time)]),
            "adoption": json(adoption), "lastDataLoss": json(loss), "rollout": json(rollout),
            "inheritance": json(InheritedMetadata()), "ledger": json(UserLedger(names: ["a"])),
            "plannedStop": json(PlannedStop(began: time, incarnation: 1)),
            "retiringTLS": json(plain.applied.spec.tls),
        ]
        let text = json(plain)
        let added = fields.filter { !text.contains("\"\($0.key)\":") }.map { "\"\($0)\":\($1)," }
        let bytes = Array(("{" + added.joined() + text.dropFirst()).utf8)
        return try JSON.decode(ClusterRecord.self, from: bytes)
    }

    private static func json(_ value: some Encodable) -> String {
        String(decoding: JSON.encode(value, pretty: false), as: UTF8.self)
    }

    /// Looks inside `Shared`, which keeps its value in a box.
    private static func isNil(_ value: Any) -> Bool {
        let mirror = Mirror(reflecting: value)
        if let shared = mirror.descendant("box", "value") { return isNil(shared) }
        return mirror.displayStyle == .optional && mirror.children.isEmpty
    }
}
