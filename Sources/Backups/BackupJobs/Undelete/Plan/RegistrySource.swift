package import Controller

/// What `undelete` reads: the delta log, a past state, and today's keys.
package protocol RegistrySource: AnyObject {
    var nowSeconds: Int64 { get }

    /// Says how far the log reaches.
    var logExtent: String { get }

    /// Visits the log's entries, oldest first, until `visit` returns false.
    func readLog(sinceSeconds: Int64?, _ visit: (RegistryLogEntry) -> Bool) throws

    /// Visits the objects that differ between a point in time and now.
    func compare(with point: String, _ visit: (RegistryDifference) -> Void) async throws

    /// The revision of the last comparison's point, and when the log saw it.
    func comparedPosition() throws(OperatorError) -> RegistryChange.Position

    func liveValue(of key: RegistryKey) async throws -> [UInt8]?

    /// Visits today's objects of a resource, until `visit` returns false.
    func scan(_ resource: String, _ visit: (RegistryKey, [UInt8]) -> Bool) async throws
}

package enum RegistryLogEntry {
    case change(RegistryChange)
    /// A restore, or changes that the log lacks.
    case gap(String)
}

package struct RegistryChange {
    package struct Position: Hashable, Sendable {
        package let timeline: String
        package let revision: Int64
        package let seconds: Int64

        package init(timeline: String, revision: Int64, seconds: Int64) {
            (self.timeline, self.revision, self.seconds) = (timeline, revision, seconds)
        }

        /// The point in time just before this change, as `--to` takes it.
        var before: String { "\(timeline)@\(revision - 1)" }
    }

    let kind: KeyLog.Change.Kind
    let path: String
    /// Nil if the key is not an object's.
    let key: RegistryKey?
    let value: [UInt8]
    let isLeased: Bool
    let position: Position

    package init(
        _ kind: KeyLog.Change.Kind,
        _ path: String,
        value: [UInt8],
        isLeased: Bool = false,
        at position: Position
    ) {
        (self.kind, self.path, key) = (kind, path, RegistryKey(path: path))
        (self.value, self.isLeased, self.position) = (value, isLeased, position)
    }
}

/// An object that differs between a point in time and now.
package struct RegistryDifference {
    package let key: RegistryKey
    /// Nil if the object did not exist then.
    var past: RegistryObject?
    /// Nil if it is gone.
    let present: RegistryObject?
    /// Zero if it is gone.
    package let modRevision: Int64
    let isLeased: Bool
    /// Reads the past value again, because all values together may not fit in memory.
    package var pastValue: () throws(OperatorError) -> [UInt8]
    private let isNewKey: Bool

    /// - Parameter isNewKey: Whether the key was deleted and created again.
    package init(
        _ key: RegistryKey,
        past: [UInt8]?,
        present: [UInt8]?,
        modRevision: Int64,
        isNewKey: Bool,
        isLeased: Bool,
        pastValue: @escaping () throws(OperatorError) -> [UInt8]
    ) {
        self.key = key
        self.past = past.map { RegistryObject($0, of: key) }
        self.present = present.map { RegistryObject($0, of: key) }
        (self.modRevision, self.isNewKey, self.isLeased) = (modRevision, isNewKey, isLeased)
        self.pastValue = pastValue
    }

    var isDeleted: Bool { present == nil || present?.isTerminating == true }

    /// Whether another object has taken the name. One that `undelete` wrote has a new key, too.
    var isRecreated: Bool {
        guard let old = past?.uid, let new = present?.uid else { return isNewKey }
        return old != new
    }

    mutating func replacePast(with value: [UInt8]) {
        past = RegistryObject(value, of: key)
        pastValue = { value }
    }
}
