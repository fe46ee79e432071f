/// Stores a large value on the heap, copied on write. It is encoded as the value itself.
///
/// The compiler emits code that copies a struct field by field, again for each type that contains
/// it. Boxing the large parts of specs, records and observations keeps that code short, which
/// saves minutes of build time. Copies also compare equal without reading their fields.
@propertyWrapper
package struct Shared<Value: Hashable & Sendable>: Hashable, Sendable {
    private final class Box: @unchecked Sendable {  // mutated only when unshared
        var value: Value

        init(_ value: Value) { self.value = value }
    }

    private var box: Box

    package init(wrappedValue: Value) {
        box = Box(wrappedValue)
    }

    package var wrappedValue: Value {
        _read { yield box.value }
        _modify {
            if !isKnownUniquelyReferenced(&box) { box = Box(box.value) }
            yield &box.value
        }
    }

    package static func == (left: Shared, right: Shared) -> Bool {
        left.box === right.box || left.box.value == right.box.value
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(box.value)
    }
}

extension Shared: Codable where Value: Codable {
    package init(from decoder: any Decoder) throws {
        self.init(wrappedValue: try Value(from: decoder))
    }

    package func encode(to encoder: any Encoder) throws {
        try box.value.encode(to: encoder)
    }
}

// Synthesized coding picks these overloads, so that a boxed nil is an absent key like any other.

extension KeyedDecodingContainer {
    package func decode<Value: Codable>(
        _: Shared<Value?>.Type,
        forKey key: Key
    ) throws -> Shared<Value?> {
        Shared(wrappedValue: try decodeIfPresent(Value.self, forKey: key))
    }
}

extension KeyedEncodingContainer {
    package mutating func encode<Value: Codable>(_ value: Shared<Value?>, forKey key: Key) throws {
        try encodeIfPresent(value.wrappedValue, forKey: key)
    }
}
