/// A Kubernetes object, or any JSON value inside one.
///
/// Unlike `FieldTree`, it can be edited in place, and the order of keys does not affect equality.
package enum Object: Hashable, Sendable {
    case null
    case bool(Bool)
    case integer(Int64)
    /// A number that is not a 64-bit integer, as text.
    case number(String)
    case string(String)
    case list([Object])
    case map([String: Object])

    package static func strings(_ texts: [String]) -> Object { .list(texts.map(Object.string)) }

    package static func strings(_ texts: [String: String]) -> Object {
        .map(texts.mapValues(Object.string))
    }

    /// The value at a path of keys, such as `pod["status", "podIP"]`; `.null` if it is absent.
    ///
    /// Setting creates the maps on the path. Setting `.null` removes the key; for the null of a
    /// merge patch, use a dictionary literal.
    package subscript(path: String...) -> Object {
        get {
            var value = self
            for key in path { value = value.fields[key] ?? .null }
            return value
        }
        set { self = replacing(path[...], with: newValue) }
    }

    private func replacing(_ path: ArraySlice<String>, with value: Object) -> Object {
        guard let key = path.first else { return value }
        var fields = self.fields
        if value.isNull, fields[key] == nil { return self }
        let child = (fields[key] ?? .null).replacing(path.dropFirst(), with: value)
        fields[key] = child.isNull ? nil : child
        return .map(fields)
    }

    /// This map with only these keys; `.null` if it has none of them.
    package func keeping(_ keys: String...) -> Object {
        let all = fields
        var kept: [String: Object] = [:]
        for key in keys { kept[key] = all[key] }
        return kept.isEmpty ? .null : .map(kept)
    }

    package var isNull: Bool { if case .null = self { true } else { false } }
    package var stringValue: String? { if case .string(let text) = self { text } else { nil } }
    package var intValue: Int64? { if case .integer(let number) = self { number } else { nil } }
    package var boolValue: Bool? { if case .bool(let flag) = self { flag } else { nil } }
    /// The items of a list; empty for any other value.
    package var items: [Object] { if case .list(let items) = self { items } else { [] } }
    /// The fields of a map; empty for any other value.
    package var fields: [String: Object] { if case .map(let map) = self { map } else { [:] } }
    package var stringFields: [String: String] { fields.compactMapValues { $0.stringValue } }
}

/// Standard metadata. An absent string is empty.
extension Object {
    package var name: String { self["metadata", "name"].stringValue ?? "" }
    package var namespace: String { self["metadata", "namespace"].stringValue ?? "" }
    package var uid: String { self["metadata", "uid"].stringValue ?? "" }
    package var resourceVersion: String { self["metadata", "resourceVersion"].stringValue ?? "" }
    package var labels: [String: String] { self["metadata", "labels"].stringFields }
    package var annotations: [String: String] { self["metadata", "annotations"].stringFields }
    package var isTerminating: Bool { !self["metadata", "deletionTimestamp"].isNull }

    package var generation: Int64 { self["metadata", "generation"].intValue ?? 0 }

    package static func named(_ name: String, in namespace: String) -> Object {
        ["metadata": ["name": .string(name), "namespace": .string(namespace)]]
    }

    /// The value of one label, without building the map of all.
    package func label(_ key: String) -> String? { self["metadata", "labels", key].stringValue }

    /// The entry of `status.conditions` that has this type; `.null` if there is none.
    package func condition(_ type: String) -> Object {
        self["status", "conditions"].items.first { $0["type"].stringValue == type } ?? .null
    }
}

extension Object: ExpressibleByStringInterpolation, ExpressibleByIntegerLiteral,
    ExpressibleByBooleanLiteral, ExpressibleByArrayLiteral, ExpressibleByDictionaryLiteral
{
    package init(stringLiteral text: String) { self = .string(text) }
    package init(integerLiteral number: Int64) { self = .integer(number) }
    package init(booleanLiteral flag: Bool) { self = .bool(flag) }
    package init(arrayLiteral items: Object...) { self = .list(items) }

    package init(dictionaryLiteral fields: (String, Object)...) {
        self = .map(Dictionary(fields) { _, last in last })
    }
}
