/// A column of `kubectl get`. The columns resemble those of `etcd-operator get`, but each can show
/// only one field.
package struct PrinterColumn: Sendable {
    let name: String
    let type: String
    /// JSONPath, without the leading dot. It may have a filter.
    package let path: String
    /// Shown with `-o wide` only.
    let isWide: Bool

    init(_ name: String, _ type: String, _ path: String, isWide: Bool = false) {
        self.name = name
        self.type = type
        self.path = path
        self.isWide = isWide
    }

    var tree: FieldTree {
        let tree: FieldTree = .map([
            "name": .text(name), "type": .text(type), "jsonPath": .text(".\(path)"),
        ])
        return isWide ? tree.adding(["priority": 1]) : tree
    }
}
