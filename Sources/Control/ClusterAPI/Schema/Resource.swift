/// A kind of object that users declare, in files or through the Kubernetes API.
///
/// `decode(_:in:)` applies every default, so downstream code never handles omitted fields.
package protocol Resource: Hashable, Sendable, Codable {
    associatedtype Status: Hashable, Sendable, Codable

    static var kind: String { get }
    static var plural: String { get }
    static var singular: String { get }
    static var shortNames: [String] { get }
    static var schema: Schema<Self> { get }

    var metadata: Metadata { get set }
    /// Nil until the operator has reconciled the resource.
    var status: Status? { get set }

    /// Creates a resource with default values.
    init(metadata: Metadata)

    /// The values of the fields that a new resource omits; nil for the initial ones.
    static func currentDefaults(isSet: (_ path: String) -> Bool) -> Self?

    /// Applies `change` to every file path in the resource.
    mutating func changePaths(_ change: (String) -> String)

    /// Adjusts the defaults that depend on which other fields the user has set.
    mutating func inferDefaults(isSet: (_ path: String) -> Bool)
}

extension Resource {
    package static var group: String { "etcd-operator.dev" }
    package static var version: String { "v1alpha1" }
    package static var apiVersion: String { "\(group)/\(version)" }

    package static func currentDefaults(isSet: (_ path: String) -> Bool) -> Self? { nil }

    package mutating func changePaths(_ change: (String) -> String) {}

    package mutating func inferDefaults(isSet: (_ path: String) -> Bool) {}
}
