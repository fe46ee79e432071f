/// The path from the root of a resource to one of its fields.
package struct FieldPath: Hashable, Sendable, CustomStringConvertible {
    package let names: [String]

    package init(_ names: [String] = []) {
        self.names = names
    }

    /// Parses a path such as `spec.storage.quota`. Schema field names contain no dots.
    package init(parsing text: String) {
        names = text.split(separator: ".").map(String.init)
    }

    package func appending(_ name: String) -> FieldPath { FieldPath(names + [name]) }

    package var parent: FieldPath { FieldPath(Array(names.dropLast())) }

    package func isBelow(_ ancestor: FieldPath) -> Bool {
        names.count > ancestor.names.count && names.starts(with: ancestor.names)
    }

    /// `spec.storage.quota`, or `metadata.labels["example.com/team"]` if a name has special
    /// characters.
    package var description: String {
        names.enumerated().reduce(into: "") { text, item in
            let (index, name) = item
            let isPlain =
                !name.isEmpty
                && name.unicodeScalars.allSatisfy { letter in
                    switch letter {
                    case "a"..."z", "A"..."Z", "0"..."9", "-", "_": true
                    default: !letter.isASCII && letter.properties.isAlphabetic
                    }
                }
            if isPlain {
                text += index == 0 ? name : ".\(name)"
            } else {
                text += "[\"\(name)\"]"
            }
        }
    }
}
