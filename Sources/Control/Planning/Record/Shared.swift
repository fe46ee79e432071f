/// A large value that many hold and few change.
///
/// A resource is some 1.5 KB of texts and numbers, and a record holds up to four, which every
/// observation, step and plan would carry along. Shared, a copy costs one word, and two that stem
/// from one another are found equal without a look at their fields. Encoded, it is the value.
@propertyWrapper
package struct Shared<Value: Hashable & Sendable & Codable>: Hashable, Sendable, Codable {
    private final class Place: Sendable {
        let value: Value

        init(_ value: Value) { self.value = value }
    }

    private var place: Place

    package init(wrappedValue: Value) {
        place = Place(wrappedValue)
    }

    package var wrappedValue: Value {
        _read { yield place.value }
        set { place = Place(newValue) }
    }

    package static func == (left: Shared, right: Shared) -> Bool {
        left.place === right.place || left.place.value == right.place.value
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(place.value)
    }

    package init(from decoder: any Decoder) throws {
        self.init(wrappedValue: try Value(from: decoder))
    }

    package func encode(to encoder: any Encoder) throws {
        try place.value.encode(to: encoder)
    }
}
