package struct Decoded<Kind: Resource>: Hashable, Sendable {
    /// Nil when there is an error.
    package internal(set) var resource: Kind?
    /// Errors and warnings, in source order.
    package internal(set) var problems: [SpecProblem]
    /// The fields and groups that the source sets.
    let stated: Set<FieldPath>

    package var errors: [SpecProblem] { problems.filter { $0.severity == .error } }
    package var warnings: [SpecProblem] { problems.filter { $0.severity == .warning } }

    package func states(_ path: String) -> Bool { stated.contains(FieldPath(parsing: path)) }
}

extension Resource {
    /// Decodes a resource, applies the defaults and reports all problems, not only the first.
    ///
    /// - Parameter directory: The absolute base for relative paths; nil leaves them unchanged.
    /// - Parameter defaults: The values for omitted fields; nil uses `currentDefaults`.
    package static func decode(
        _ tree: FieldTree,
        in directory: String? = nil,
        defaults: Self? = nil
    ) -> Decoded<Self> {
        decoded(by: ResourceReader(schema, tree, defaults), in: directory)
    }

    /// Decodes a stored resource, which another version may have written. Unknown fields are
    /// skipped and cross-field rules are not checked again.
    package static func decode(stored tree: FieldTree) -> Decoded<Self> {
        decoded(by: ResourceReader(schema, tree, nil, isStored: true), in: nil)
    }

    private static func decoded(
        by reader: ResourceReader<Self>,
        in directory: String?
    ) -> Decoded<Self> {
        var reader = reader
        reader.read()
        reader.resolvePaths(in: directory)
        let problems = reader.sortedProblems()
        let isAccepted = !problems.contains { $0.severity == .error }
        let resource = isAccepted ? reader.resource : nil
        return Decoded(resource: resource, problems: problems, stated: reader.present)
    }
}

/// Decodes one resource: locates its fields, reads them in schema order, then checks the
/// cross-field rules.
private struct ResourceReader<Kind: Resource> {
    let schema: Schema<Kind>
    let tree: FieldTree
    let isStored: Bool
    private let defaults: Kind?
    var resource: Kind
    private var problems: [SpecProblem] = []
    /// The number of problems omitted from the report, and their highest severity.
    private var omitted = 0
    private var worst = SpecProblem.Severity.warning
    private var isFull: Bool { problems.count >= 50 }
    private var values: [FieldPath: FieldTree] = [:]
    private(set) var present: Set<FieldPath> = []
    private var marks: [FieldPath: SourceMark] = [:]
    private var faulty: Set<FieldPath> = []

    init(_ schema: Schema<Kind>, _ tree: FieldTree, _ defaults: Kind?, isStored: Bool = false) {
        self.schema = schema
        self.tree = tree
        self.isStored = isStored
        self.defaults = defaults
        resource = Kind(metadata: Metadata(name: ""))
    }

    mutating func read() {
        guard case .map = tree.value else {
            let message =
                "expected a map with apiVersion, kind, metadata and spec, found "
                + tree.kindDescription
            report(.error, FieldPath(), message, tree.mark)
            return
        }
        guard checkKind() else { return }
        visit(tree, at: FieldPath())
        let isSet = { [present] (path: String) in present.contains(FieldPath(parsing: path)) }
        if !isStored, let defaults = defaults ?? Kind.currentDefaults(isSet: isSet) {
            resource = defaults
            resource.metadata = Metadata(name: "")
        }
        for field in schema.fields { read(field) }
        resource.inferDefaults(isSet: isSet)
        if !isStored { judge() }
    }

    /// Decoding stops after a wrong kind, because all of its fields would be reported as unknown.
    private mutating func checkKind() -> Bool {
        let isVersion = check("apiVersion", is: Kind.apiVersion)
        let isKind = check("kind", is: Kind.kind)
        return isVersion && isKind
    }

    private mutating func check(_ name: String, is expected: String) -> Bool {
        let path = FieldPath([name])
        guard let found = tree[name] else {
            report(.error, path, "is required: \(name): \(expected)", tree.mark)
            return false
        }
        guard found.value != .string(expected) else { return true }
        var message = "expected \(expected), found \(found.kindDescription)"
        if case .string(let word) = found.value {
            message += Suggestion.hint(for: word, among: [expected])
        }
        report(.error, path, message, found.mark)
        return false
    }

    /// Records the values and positions of a group's fields, and reports unknown names.
    private mutating func visit(_ group: FieldTree, at path: FieldPath) {
        for field in group.fields {
            let child = path.appending(field.key)
            if path.names.isEmpty, field.key == "apiVersion" || field.key == "kind" { continue }
            marks[child] = field.value.mark ?? field.keyMark
            if let refusal = schema.refusal(child) {
                if isStored { continue }
                report(refusal.severity, child, refusal.message, field.keyMark)
            } else if field.value.value == .null {
                // As in Kubernetes, a null field counts as absent.
                continue
            } else if schema.field(child) != nil {
                values[child] = field.value
                present.insert(child)
            } else if schema.group(child) != nil {
                present.insert(child)
                if case .map = field.value.value {
                    visit(field.value, at: child)
                } else {
                    let names = schema.names(below: child).joined(separator: ", ")
                    let found = field.value.description(at: child)
                    let message = "expected a map with \(names); found \(found)"
                    report(.error, child, message, field.value.mark)
                }
            } else if !isStored {
                let message = isFull ? "" : unknown(field.key, below: path)
                report(.error, child, message, field.keyMark)
            }
        }
    }

    private func unknown(_ name: String, below path: FieldPath) -> String {
        if let meant = schema.synonyms[path.appending(name).description] {
            return "unknown field; did you mean \(meant.joined(separator: " or "))?"
        }
        var siblings = schema.names(below: path)
        if path.names.isEmpty { siblings = ["apiVersion", "kind"] + siblings }
        if let near = Suggestion.nearest(to: name, among: siblings) {
            return "unknown field; did you mean \"\(near)\"?"
        }
        let message = "unknown field; expected one of \(siblings.joined(separator: ", "))"
        // A name that several fields have, or one deep inside another section, is no clue. Nor is
        // one directly below spec, where `type` means something else than in a section.
        let namesakes = Set(schema.paths.filter { $0.names.last == name })
        guard namesakes.count == 1, let other = namesakes.first, path.names != ["spec"],
            other.names.count <= 3 || other.names.starts(with: path.names.prefix(2))
        else { return message }
        return "\(message); did you mean \(other)?"
    }

    private mutating func read(_ field: SchemaField<Kind>) {
        guard let value = values[field.path] else {
            guard field.isRequired else { return }
            let parent = marks[field.path.parent] ?? tree.mark
            report(.error, field.path, "is required: expected \(field.type.expectation)", parent)
            return
        }
        for fault in field.write(&resource, value) {
            let path = fault.key.map(field.path.appending) ?? field.path
            // A hint may repeat the value too.
            let hidden = "expected \(field.type.expectation), found \(value.description(at: path))"
            report(.error, path, value.mayBeSecret(at: path) ? hidden : fault.message, fault.mark)
            faulty.insert(field.path)
        }
    }

    private mutating func judge() {
        let subject = SpecRule<Kind>.Subject(resource: resource, present: present)
        for rule in schema.rules where faulty.isDisjoint(with: rule.involves) {
            guard let message = rule.judge(subject) else { continue }
            report(rule.severity, rule.path, message, nearestMark(of: rule.path))
        }
    }

    private func nearestMark(of path: FieldPath) -> SourceMark? {
        var path = path
        while !path.names.isEmpty {
            if let mark = marks[path] { return mark }
            path = path.parent
        }
        return tree.mark
    }

    private mutating func report(
        _ severity: SpecProblem.Severity,
        _ path: FieldPath,
        _ message: String,
        _ mark: SourceMark?
    ) {
        if severity == .error { faulty.insert(path) }
        // Cap the report for input that is entirely wrong, such as another kind of file.
        guard !isFull else {
            omitted += 1
            if severity == .error { worst = .error }
            return
        }
        problems.append(
            SpecProblem(severity: severity, path: path.description, message: message, mark: mark)
        )
    }

    mutating func resolvePaths(in directory: String?) {
        guard let directory else { return }
        resource.changePaths { path in
            path.isEmpty || path.hasPrefix("/") ? path : "\(directory)/\(path)"
        }
    }

    /// In source order, with problems that have no position first.
    func sortedProblems() -> [SpecProblem] {
        let start = SourceMark(line: 0, column: 0)
        let sorted = problems.sorted { ($0.mark ?? start) < ($1.mark ?? start) }
        guard omitted > 0 else { return sorted }
        let message = "\(omitted) more problems not shown"
        return sorted + [SpecProblem(severity: worst, path: "", message: message, mark: tree.mark)]
    }
}
