/// A raftpb decoding error. Offsets count from the start of the innermost message.
package enum WireError: Error, Hashable, Sendable {
    /// The input ends inside a value, or a length points past its end.
    case truncated(offset: Int)
    /// A varint of more than ten bytes.
    case varintTooLong(offset: Int)
    /// A field number of 0, a group that does not end, or a wire type that does not exist.
    case badTag(offset: Int)
    case wrongWireType(field: Int)
    /// An enumeration's value that this version does not know.
    case unknownValue(field: Int, value: UInt64)
    /// Responses are nested more deeply, or are more numerous, than Raft ever produces.
    case tooManyResponses
    /// More entries in one message than any member sends.
    case tooManyEntries
}
