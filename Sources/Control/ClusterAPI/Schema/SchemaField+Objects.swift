/// Fields that hold Kubernetes objects, whose contents the schema does not describe.
extension SchemaField {
    /// - Parameter keepsEmpty: `{}` differs from an absent object.
    static func object(
        _ path: String,
        _ place: any FieldKeyPath<FieldTree?>,
        keepsEmpty: Bool = false,
        _ summary: String
    ) -> Self {
        Self(path, .object, place, summary: summary) {
            $0?.value
        } decode: { value throws(ValueError) in
            guard case .map = value else {
                throw ValueError(expected: FieldType.object.expectation)
            }
            let object = FieldTree(value).canonical
            return object.fields.isEmpty && !keepsEmpty ? nil : object
        }
    }

    /// A list of objects that is absent when it is empty.
    static func objects(
        _ path: String,
        _ place: any FieldKeyPath<[FieldTree]>,
        _ summary: String
    ) -> Self {
        Self(path, .objects, place, summary: summary) {
            $0.isEmpty ? nil : FieldTree.Value.list($0)
        } decode: { value throws(ValueError) in
            let expected = FieldType.objects.expectation
            guard case .list(let items) = value else { throw ValueError(expected: expected) }
            for item in items {
                if case .map = item.value { continue }
                throw ValueError(expected: expected, hint: "; it contains \(item.kindDescription)")
            }
            return items.map(\.canonical)
        }
    }
}

extension FieldTree {
    /// The tree as it reads back from stored JSON: no marks, sorted keys and one spelling for each
    /// number. Otherwise a stored spec would differ from its source, and be rolled out again.
    fileprivate var canonical: FieldTree {
        switch value {
        case .map(let fields):
            let present = fields.filter { $0.value.value != .null }
            let sorted = present.sorted { $0.key < $1.key }
            return FieldTree(.map(sorted.map { Field($0.key, $0.value.canonical) }))
        case .list(let items): return FieldTree(.list(items.map(\.canonical)))
        case .number(let text):
            guard let number = Double(text), number.isFinite else { return .text(text) }
            if let whole = Int64(exactly: number) { return FieldTree(.integer(whole)) }
            return FieldTree(.number("\(number)"))
        case .null, .bool, .integer, .string: return FieldTree(value)
        }
    }
}
