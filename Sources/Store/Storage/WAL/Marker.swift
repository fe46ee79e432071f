import Encoding
package import Raft

extension WAL {
    /// A point of the log up to which the state is kept elsewhere (`walpb.Snapshot`: 1 index,
    /// 2 term, 3 conf_state). The WAL is read from a marker on.
    package struct Marker: Hashable, Sendable {
        package let index: LogIndex
        package let term: Term
        /// The configuration at that index. etcd 3.5 and later require it on all but the first
        /// marker.
        package let confState: ConfState?

        package init(index: LogIndex, term: Term, confState: ConfState?) {
            self.index = index
            self.term = term
            self.confState = confState
        }

        /// The beginning of every log.
        package static let zero = Marker(index: .zero, term: .zero, confState: nil)

        func encode(into bytes: inout [UInt8]) {
            bytes.appendField(1, varint: index.rawValue)
            bytes.appendField(2, varint: term.rawValue)
            if let confState {
                bytes.appendFieldHeader(3, length: confState.encodedSize)
                confState.encode(into: &bytes)
            }
        }

        /// nil when the bytes are no marker.
        init?(_ bytes: [UInt8], _ range: Range<Int>) {
            var index: UInt64 = 0
            var term: UInt64 = 0
            var confState: ConfState?
            var scanner = FieldScanner(bytes.span, range)
            while !scanner.isAtEnd {
                guard let field = scanner.next(bytes.span) else { return nil }
                switch (field.number, field.value) {
                case (1, .varint(let value)): index = value
                case (2, .varint(let value)): term = value
                case (3, .bytes(let inner)):
                    guard let decoded = try? ConfState(decoding: bytes[inner]) else { return nil }
                    confState = decoded
                case (1...3, _): return nil
                default: break
                }
            }
            self.init(
                index: LogIndex(rawValue: index),
                term: Term(rawValue: term),
                confState: confState
            )
        }
    }
}
