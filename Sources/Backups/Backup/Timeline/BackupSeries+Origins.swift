package import ClusterAPI
import FoundationEssentials

/// Each timeline's origin is stored as `timelines/<uid>-<incarnation>`, so that it is known before
/// the first backup, and a standby can see new timelines without listing everything.
extension BackupSeries {
    package var originsFolder: String { "\(folder)/timelines" }

    /// Stores the origins that the listing of this store lacks.
    package func announce(_ origins: [TimelineOrigin], in contents: Contents) throws(StoreError) {
        for origin in origins where !contents.announced.contains(origin.timeline) {
            _ = try store.create("\(originsFolder)/\(origin.timeline)", Self.encode(origin))
        }
    }

    static func encode(_ value: some Encodable) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        guard let data = try? encoder.encode(value) else { fatalError("cannot encode \(value)") }
        return Array(data)
    }

    /// Takes the origins from the manifests, and reads those of the other timelines.
    ///
    /// - Parameters:
    ///   - objects: All objects of the series.
    ///   - isListed: Whether `contents` covers the cluster with this UID. For another cluster, only
    ///     a timeline without backups matters, because it may depend on this cluster's backups.
    func readOrigins(
        among objects: [StoredObject],
        into contents: inout Contents,
        isListed: (String) -> Bool
    ) throws(StoreError) {
        contents.notes = try readNotes(among: objects)
        for backup in contents.damaged + contents.backups {
            guard let origin = backup.origin, origin.timeline == backup.timeline else { continue }
            contents.origins[origin.timeline] = origin
        }
        let manifests = objects.filter { $0.name.hasSuffix(".json") }
        let prefix = originsFolder + "/"
        for object in objects where object.name.hasPrefix(prefix) {
            guard let id = TimelineID(object.name.dropFirst(prefix.count)) else { continue }
            contents.announced.insert(id)
            let hasManifest = manifests.contains { $0.name.hasPrefix("\(folder)/\(id)/") }
            guard contents.origins[id] == nil, isListed(id.uid) || !hasManifest else { continue }
            // An unreadable origin must not bring back the data that its timeline has replaced.
            let unknown = TimelineOrigin(id, .restore, began: object.stored)
            let found = try decode(TimelineOrigin.self, at: object.name)
            let isValid = found?.timeline == id && found?.isPlausible == true
            contents.origins[id] = isValid ? found : hasManifest ? nil : unknown
        }
    }

    /// Like `decode(_:at:)`, for a marker that decides which timeline is the latest. Notes it if
    /// the store refuses to return it.
    func decode<Value: Decodable>(
        _ type: Value.Type,
        of marker: StoredObject,
        into notes: inout TimelineNotes
    ) throws(StoreError) -> Value? {
        let bytes: [UInt8]
        do throws(StoreError) {
            bytes = try store.read(marker.name, atMost: BackupSeries.manifestLimit)
        } catch {
            if error.kind == .unavailable || error.kind == .misconfigured { throw error }
            if error.kind == .denied, !marker.isArchived {
                notes.unreadable[marker.name] = "it cannot be read: \(error)"
            }
            return nil
        }
        return try? JSONDecoder().decode(type, from: Data(bytes))
    }

    /// Nil if the object is unreadable or damaged.
    func decode<Value: Decodable>(_ type: Value.Type, at name: String) throws(StoreError) -> Value?
    {
        let bytes: [UInt8]
        do throws(StoreError) {
            bytes = try store.read(name, atMost: BackupSeries.manifestLimit)
        } catch {
            if error.kind == .unavailable || error.kind == .misconfigured { throw error }
            return nil
        }
        return try? JSONDecoder().decode(type, from: Data(bytes))
    }
}

extension TimelineOrigin {
    var isPlausible: Bool {
        [firstRevision, dataRevision, parent?.revision ?? 0]
            .allSatisfy((0...DeltaObject.maxRevision).contains)
    }
}
