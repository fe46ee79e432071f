/// The parts of today's keys that decide whether old objects are safe to write.
struct LiveObjects {
    /// The containers, claims and owners that the old objects refer to, if they exist.
    private(set) var objects: [RegistryKey: RegistryObject] = [:]
    /// For each resource of an old object, the `encryption` of live values: all of them, or enough
    /// to cover the old ones.
    private(set) var encryptions: [String: Set<String>] = [:]
    /// Every Service, if an old object is one.
    private(set) var services: [(key: RegistryKey, object: RegistryObject)] = []
    private(set) var names = ResourceNames()
    private var hasNames = false

    init(around old: [RegistryDifference], target: RegistryKey, in source: some RegistrySource)
        async throws
    {
        let claims = Set(old.compactMap { $0.past?.volume?.claim })
        let containers = Set((old.map(\.key) + claims).flatMap(\.containers))
        for key in containers.union(claims) { try await read(key, source) }
        for object in old where object.key == target || claims.contains(object.key) {
            try await readOwners(object.past, of: object.key, source)
        }
        for claim in claims { try await readOwners(objects[claim], of: claim, source) }
        for (resource, group) in Dictionary(grouping: old, by: \.key.resource) {
            let wanted = Set(group.compactMap { $0.past?.encryption })
            var found: Set<String> = []
            try await source.scan(resource) { key, value in
                found.insert(RegistryObject.encryption(of: value))
                if resource == "services" { services.append((key, RegistryObject(value, of: key))) }
                return resource == "services" || !wanted.isSubset(of: found)
            }
            encryptions[resource] = found
        }
    }

    private mutating func read(_ key: RegistryKey, _ source: some RegistrySource) async throws {
        objects[key] = try await source.liveValue(of: key).map { RegistryObject($0, of: key) }
    }

    private mutating func readOwners(
        _ object: RegistryObject?,
        of key: RegistryKey,
        _ source: some RegistrySource
    ) async throws {
        for owner in object?.owners ?? [] {
            if !hasNames { (names, hasNames) = (try await ResourceNames(in: source), true) }
            for key in names.keys(of: owner, in: key.namespace) { try await read(key, source) }
        }
    }
}

extension ResourceNames {
    /// Includes the names of today's CRDs.
    init(in source: some RegistrySource) async throws {
        self.init()
        try await source.scan(RegistryKey.definitions) { key, value in
            add(key.name, names: RegistryObject(value, of: key).definition?.names ?? [])
            return true
        }
    }
}
