package import EtcdProto
internal import FoundationEssentials

/// One version of one key: an encoded `mvccpb.KeyValue` and the offsets of its fields.
///
/// The encoding must match etcd's because `HashKV` covers it: fields in the order key,
/// create_revision, mod_revision, version, value, lease, with zero or empty fields omitted. The
/// same bytes serve as an element of a response's `kvs`.
package struct Record: Sendable, Hashable {
    package let bytes: [UInt8]
    private let fields: RecordFields

    /// Parses the bytes; nil if they are not a valid `KeyValue`.
    package init?(_ bytes: [UInt8]) {
        guard let fields = RecordFields(bytes.span) else { return nil }
        self.bytes = bytes
        self.fields = fields
    }

    init(copying bytes: Span<UInt8>, _ fields: RecordFields) {
        self.bytes = [UInt8](copying: bytes)
        self.fields = fields
    }

    /// From the `RecordParts` of a valid record.
    init(joining first: Span<UInt8>, _ second: Span<UInt8>) {
        guard let record = Record([UInt8](copying: first) + [UInt8](copying: second)) else {
            fatalError("cannot decode a record of a range")
        }
        self = record
    }

    /// The key of an encoded record, without copying its value; nil if the record is invalid.
    package static func key(in bytes: Span<UInt8>) -> [UInt8]? {
        guard let fields = RecordFields(bytes) else { return nil }
        return [UInt8](copying: bytes.extracting(fields.key))
    }

    package var key: ArraySlice<UInt8> { bytes[fields.key] }
    package var value: ArraySlice<UInt8> { bytes[fields.value] }
    package var createRevision: Int64 { fields.createRevision }
    package var modRevision: Int64 { fields.modRevision }
    package var version: Int64 { fields.version }
    package var lease: Int64 { fields.lease }

    /// The record without its value, as returned by `keys_only` ranges.
    package var withoutValue: Record {
        let shorter = Record.encode(
            key: key,
            value: EmptyCollection(),
            createRevision: createRevision,
            modRevision: modRevision,
            version: version,
            lease: lease
        )
        return Record(shorter) ?? self
    }

    package var keyValue: KeyValue {
        var message = KeyValue()
        message.key = Data(key)
        message.createRevision = createRevision
        message.modRevision = modRevision
        message.version = version
        message.value = Data(value)
        message.lease = lease
        return message
    }

    /// The value of the row that deletes a key.
    package static func tombstone(of key: [UInt8]) -> [UInt8] { encode(key: key) }

    /// A record without a value, for a version whose own is lost.
    package static func placeholder(of key: [UInt8], at revision: Int64) -> [UInt8] {
        encode(key: key, createRevision: revision, modRevision: revision, version: 1)
    }

    /// The bytes of a record. A tombstone's holds only the key.
    static func encode(
        key: some Collection<UInt8>,
        value: some Collection<UInt8> = EmptyCollection<UInt8>(),
        createRevision: Int64 = 0,
        modRevision: Int64 = 0,
        version: Int64 = 0,
        lease: Int64 = 0
    ) -> [UInt8] {
        var bytes: [UInt8] = []
        // Six tags, two lengths of up to 5 bytes, four numbers of up to 10.
        bytes.reserveCapacity(key.count + value.count + 6 + 2 * 5 + (lease < 0 ? 40 : 22))
        bytes.appendField(1, key)
        bytes.appendField(2, createRevision)
        bytes.appendField(3, modRevision)
        bytes.appendField(4, version)
        bytes.appendField(5, value)
        bytes.appendField(6, lease)
        return bytes
    }
}
