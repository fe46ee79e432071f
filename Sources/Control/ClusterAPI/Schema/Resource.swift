/// A kind of object that users declare, in files here and at an API server there.
///
/// Read one with `decode(_:in:)`, which fills in every default, so that a value is always complete:
/// nothing downstream asks "and if the user left it out?".
package protocol Resource: Hashable, Sendable, Codable {
    associatedtype Status: Hashable, Sendable, Codable

    static var kind: String { get }
    static var plural: String { get }
    static var singular: String { get }
    static var shortNames: [String] { get }
    /// Its fields, and what must hold about them.
    static var schema: Schema<Self> { get }

    var metadata: Metadata { get set }
    /// What the operator reports; nil before it has looked.
    var status: Status? { get set }

    /// One of which nothing is said but who it is.
    init(metadata: Metadata)

    /// Puts another path in the place of each that it names.
    mutating func changePaths(_ change: (String) -> String)

    /// Adjusts the defaults that depend on which other fields the user has set.
    mutating func inferDefaults(isSet: (_ path: String) -> Bool)
}

extension Resource {
    package static var group: String { "etcd-operator.dev" }
    package static var version: String { "v1alpha1" }
    package static var apiVersion: String { "\(group)/\(version)" }

    package mutating func changePaths(_ change: (String) -> String) {}

    package mutating func inferDefaults(isSet: (_ path: String) -> Bool) {}
}
