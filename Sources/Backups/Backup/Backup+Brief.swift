import FoundationEssentials

/// A large field of a manifest. Readers need it only of a timeline's newest backups, and with it a
/// year of manifests would not fit in a job's memory.
@propertyWrapper
package struct Detail<Value: Hashable & Sendable & Codable>: Hashable, Sendable, Codable {
    /// Empty or one value, which then takes no room in each copy of the manifest.
    private var box: [Value] = []

    package var wrappedValue: Value? {
        get { box.first }
        set { box = newValue.map { [$0] } ?? [] }
    }

    package init(wrappedValue: Value?) { self.wrappedValue = wrappedValue }

    package init(from decoder: any Decoder) throws {
        if decoder.userInfo[.isBrief] == nil { wrappedValue = try Value?(from: decoder) }
    }

    package func encode(to encoder: any Encoder) throws { try wrappedValue.encode(to: encoder) }
}

extension CodingUserInfoKey {
    fileprivate static let isBrief: Self = {
        guard let key = Self(rawValue: "isBrief") else { fatalError("any text is a key") }
        return key
    }()
}

// As for any optional, nil is an absent key.
extension KeyedDecodingContainer {
    func decode<Value>(_ type: Detail<Value>.Type, forKey key: Key) throws -> Detail<Value> {
        try decodeIfPresent(type, forKey: key) ?? Detail(wrappedValue: nil)
    }
}

extension KeyedEncodingContainer {
    mutating func encode<Value>(_ detail: Detail<Value>, forKey key: Key) throws {
        try encodeIfPresent(detail.wrappedValue, forKey: key)
    }
}

extension Backup {
    /// Nil if the bytes are no manifest.
    init?(decoding bytes: [UInt8], isBrief: Bool) {
        let decoder = JSONDecoder()
        if isBrief { decoder.userInfo[.isBrief] = true }
        guard let backup = try? decoder.decode(Backup.self, from: Data(bytes)) else { return nil }
        self = backup
    }

    package var brief: Backup {
        var brief = self
        (brief.resource, brief.origin, brief.users, brief.requests) = (nil, nil, nil, nil)
        brief.defaults = nil
        return brief
    }
}

/// Reads the manifests of one listing, in the order of their names.
struct ManifestReader {
    /// A timeline's newest backup may be deleted, damaged or a safety backup.
    private static let wholeInEachTimeline = 8

    private let series: BackupSeries
    private let whole: Set<String>
    private var last: Backup?

    /// - Parameters:
    ///   - objects: The listing, sorted by name.
    ///   - isKnown: Whether a manifest will not be asked for.
    init(of series: BackupSeries, _ objects: [StoredObject], isKnown: (String) -> Bool) {
        let manifests = objects.filter { $0.name.hasSuffix(".json") && $0.name.contains("/full-") }
        let timelines = Dictionary(grouping: manifests.map(\.name)) { $0.split(separator: "/")[2] }
        whole = Set(timelines.values.flatMap { $0.suffix(Self.wholeInEachTimeline) })
        let unread = manifests.filter { !isKnown($0.name) }
        // The usual few dozen are not worth more connections.
        self.series =
            unread.count <= 100
            ? series
            : series.wrappingStores { store in
                ReadAheadStore(store, count: unread.count) { index in
                    (unread[index].name, Int(clamping: unread[index].size))
                }
            }
    }

    mutating func read(_ name: String) throws(StoreError) -> Backup {
        var backup = try series.manifest(name, isBrief: !whole.contains(name))
        // Equal arrays then share their memory.
        if let restores = last?.restores, restores == backup.restores { backup.restores = restores }
        last = backup
        return backup
    }
}

extension BackupSeries {
    /// A listed backup with all of its manifest.
    package func whole(_ backup: Backup) throws(StoreError) -> Backup {
        if backup.resource != nil { return backup }
        if secondary == nil { return try manifest(backup.manifestName) }
        return try fromEitherStore { copy throws(StoreError) in try copy.whole(backup) }
    }
}
