import EtcdProto
import Foundation
import Keyspace
import KeyspaceDoubles
import SwiftProtobuf
import TestKit
import Testing

/// The decoding of requests about keys, compared with SwiftProtobuf's.
@Suite struct LogRequestTests {
    private let user = AuthIdentity(name: "zoë", revision: 300)

    @Test(arguments: Fuzz.seeds)
    func `a fuzzed transaction is refused or understood as SwiftProtobuf does it`(seed: Seed) throws
    {
        var requests = RandomRequests(seed.generator(), keyCount: 12)
        var options = BinaryDecodingOptions.clientRequest
        options.discardUnknownFields = true
        var other: [UInt8] = []
        var (kept, rewritten, refused) = (0, 0, 0)
        try Fuzz.run(seed, rounds: 4000) { generator in
            let clean: [UInt8] = try requests.txn().serializedBytes()
            let body = ProtobufMutation().apply(to: clean, mixing: other, &generator)
            other = clean
            let entry = try? LogRequest(.txn, clientRequest: body.span, id: 7, identity: user)
            guard let expected = try? TxnRequest(serializedBytes: body, options: options) else {
                refused += 1
                if entry != nil { Issue.record("\(body) was accepted") }
                return
            }
            guard let entry, case .keys(.txn(let txn)) = entry.content else {
                Issue.record("\(body) was refused")
                return
            }
            if message(txn) != withOwnOperands(expected) { Issue.record("\(body) was misread") }
            // What a member of another release finds in the log.
            let logged = try InternalRaftRequest(serializedBytes: entry.data, options: .logEntry)
            if logged.txn != expected { Issue.record("\(body) was logged as \(logged)") }
            if entry.data.firstRange(of: body) == nil { rewritten += 1 } else { kept += 1 }
        }
        #expect(kept > 100 && rewritten > 100 && refused > 100)
    }

    @Test func `a client's request becomes the entry that SwiftProtobuf would write`() throws {
        var request = InternalRaftRequest()
        (request.put.key, request.put.value) = (bytes("k"), Data(count: 300))
        (request.put.lease, request.put.prevKv) = (-1, true)
        request.header.id = .max
        request.identity = user
        let body: [UInt8] = try request.put.serializedBytes()
        let entry = try LogRequest(.put, clientRequest: body.span, id: .max, identity: user)
        let expected: [UInt8] = try request.serializedBytes()
        #expect(entry.data == expected)
        #expect(entry.id == .max && entry.identity == user)
    }

    /// An etcd 3.6 in the same cluster would read or delete all keys from `k` on.
    @Test func `an empty range end does not reach the log`() throws {
        let key: [UInt8] = [0x0A, 1, 0x6B]
        let compared: [UInt8] = [0x1A, 1, 0x6B]
        let cases: [(KeyRequest.Kind, given: [UInt8], clean: [UInt8])] = [
            (.delete, key + [0x12, 0], key),
            (.txn, [0x12, 7, 0x1A, 5] + key + [0x12, 0], [0x12, 5, 0x1A, 3] + key),
            (.txn, [0x12, 7, 0x0A, 5] + key + [0x12, 0], [0x12, 5, 0x0A, 3] + key),
            (.txn, [0x0A, 6] + compared + [0x82, 4, 0], [0x0A, 3] + compared),
        ]
        for (kind, given, clean) in cases {
            let entry = try LogRequest(kind, clientRequest: given.span, id: 7, identity: user)
            let expected = try LogRequest(kind, clientRequest: clean.span, id: 7, identity: user)
            #expect(entry.data == expected.data)
        }
    }

    @Test(arguments: [(1, true), (33, true), (128, true), (160, false), (5_000, false)])
    func `a client's transaction has a limited depth`(depth: Int, isAccepted: Bool) {
        func field(_ number: UInt8, _ content: [UInt8]) -> [UInt8] {
            var (length, rest) = ([UInt8](), content.count)
            while rest >= 0x80 {
                length.append(UInt8(rest & 0x7F) | 0x80)
                rest >>= 7
            }
            return [number << 3 | 2] + length + [UInt8(rest)] + content
        }
        let body = (1..<depth).reduce([UInt8]()) { inner, _ in field(2, field(4, inner)) }
        let entry = try? LogRequest(.txn, clientRequest: body.span, id: 7, identity: user)
        #expect((entry != nil) == isAccepted)
    }

    private func message(_ txn: KeyRequest.Txn) -> TxnRequest {
        var request = TxnRequest()
        request.compare = txn.compare.map { comparison in
            var compare = Compare()
            (compare.result, compare.target) = (comparison.result, comparison.target)
            (compare.key, compare.rangeEnd) = (Data(comparison.key), Data(comparison.rangeEnd))
            compare.setOperand(number: comparison.number, value: Data(comparison.value))
            return compare
        }
        request.success = txn.success.map(message)
        request.failure = txn.failure.map(message)
        return request
    }

    private func message(_ request: KeyRequest) -> RequestOp {
        var operation = RequestOp()
        switch request {
        case .range(let range): operation.requestRange = range
        case .put(let put):
            operation.requestPut = .with {
                ($0.key, $0.value, $0.lease) = (Data(put.key), Data(put.value), put.lease)
                ($0.ignoreValue, $0.ignoreLease) = (put.ignoreValue, put.ignoreLease)
                $0.prevKv = put.prevKv
            }
        case .delete(let deletion):
            operation.requestDeleteRange = .with {
                ($0.key, $0.rangeEnd) = (Data(deletion.key), Data(deletion.rangeEnd))
                $0.prevKv = deletion.prevKv
            }
        case .txn(let txn): operation.requestTxn = message(txn)
        case .empty: break
        }
        return operation
    }

    /// Gives each comparison the operand of its own target.
    private func withOwnOperands(_ txn: TxnRequest) -> TxnRequest {
        func convert(_ operation: RequestOp) -> RequestOp {
            guard case .requestTxn(let nested) = operation.request else { return operation }
            return .with { $0.requestTxn = withOwnOperands(nested) }
        }
        var txn = txn
        txn.compare = txn.compare.map { compare in
            let numbers: [Compare.CompareTarget: Int64] = [
                .version: compare.version, .create: compare.createRevision,
                .mod: compare.modRevision, .lease: compare.lease,
            ]
            var own = compare
            own.setOperand(number: numbers[compare.target] ?? 0, value: compare.value)
            return own
        }
        (txn.success, txn.failure) = (txn.success.map(convert), txn.failure.map(convert))
        return txn
    }
}

extension Compare {
    fileprivate mutating func setOperand(number: Int64, value: Data) {
        targetUnion = target == .value ? .value(value) : .version(number)
    }
}
