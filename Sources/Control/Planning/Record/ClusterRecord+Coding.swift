import ClusterAPI

/// The stored form keeps the keys of every release, and spreads the activity over four of them.
extension ClusterRecord: Codable {
    private enum Key: String, CodingKey {
        case phase, isStandby, recovery, reservedSeed
        case namespace, name, uid, incarnation, desired, desiredBefore, token, clusterID, members
        case nextOrdinal, departed, users, adoption, replaced, restores, lastDataLoss, predecessors
        case rollout, defaults, objectDefaults, scheduleOffset, accepted, applied, retiringTLS
        case source, sourceFolder
        case unmanagedVoters = "strangers"
    }

    package init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: Key.self)
        let activity = Activity(
            try fields.required(.phase),
            isStandby: try fields.optional(.isStandby) ?? false,
            recovery: try fields.optional(.recovery),
            seed: try fields.optional(.reservedSeed)
        )
        guard let activity else {
            let why = "the phase contradicts isStandby, recovery or reservedSeed"
            throw DecodingError.dataCorruptedError(forKey: .phase, in: fields, debugDescription: why)
        }
        storedActivity = activity
        namespace = try fields.required(.namespace)
        name = try fields.required(.name)
        uid = try fields.required(.uid)
        incarnation = try fields.required(.incarnation)
        desired = try fields.required(.desired)
        desiredBefore = try fields.optional(.desiredBefore)
        token = try fields.required(.token)
        clusterID = try fields.required(.clusterID)
        members = try fields.required(.members)
        nextOrdinal = try fields.required(.nextOrdinal)
        departed = try fields.required(.departed)
        unmanagedVoters = try fields.optional(.unmanagedVoters)
        users = try fields.optional(.users)
        adoption = try fields.optional(.adoption)
        replaced = try fields.optional(.replaced)
        restores = try fields.optional(.restores)
        lastDataLoss = try fields.optional(.lastDataLoss)
        predecessors = try fields.optional(.predecessors)
        rollout = try fields.optional(.rollout)
        defaults = try fields.optional(.defaults)
        objectDefaults = try fields.optional(.objectDefaults)
        scheduleOffset = try fields.optional(.scheduleOffset)
        accepted = try fields.required(.accepted)
        applied = try fields.required(.applied)
        retiringTLS = try fields.optional(.retiringTLS)
        source = try fields.required(.source)
        sourceFolder = try fields.optional(.sourceFolder)
    }

    package func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: Key.self)
        try fields.encode(phase, forKey: .phase)
        if isStandby { try fields.encode(true, forKey: .isStandby) }
        try fields.encodeIfPresent(recovery, forKey: .recovery)
        try fields.encodeIfPresent(reservedSeed, forKey: .reservedSeed)
        try fields.encode(namespace, forKey: .namespace)
        try fields.encode(name, forKey: .name)
        try fields.encode(uid, forKey: .uid)
        try fields.encode(incarnation, forKey: .incarnation)
        try fields.encode(desired, forKey: .desired)
        try fields.encodeIfPresent(desiredBefore, forKey: .desiredBefore)
        try fields.encode(token, forKey: .token)
        try fields.encode(clusterID, forKey: .clusterID)
        try fields.encode(members, forKey: .members)
        try fields.encode(nextOrdinal, forKey: .nextOrdinal)
        try fields.encode(departed, forKey: .departed)
        try fields.encodeIfPresent(unmanagedVoters, forKey: .unmanagedVoters)
        try fields.encodeIfPresent(users, forKey: .users)
        try fields.encodeIfPresent(adoption, forKey: .adoption)
        try fields.encodeIfPresent(replaced, forKey: .replaced)
        try fields.encodeIfPresent(restores, forKey: .restores)
        try fields.encodeIfPresent(lastDataLoss, forKey: .lastDataLoss)
        try fields.encodeIfPresent(predecessors, forKey: .predecessors)
        try fields.encodeIfPresent(rollout, forKey: .rollout)
        try fields.encodeIfPresent(defaults, forKey: .defaults)
        try fields.encodeIfPresent(objectDefaults, forKey: .objectDefaults)
        try fields.encodeIfPresent(scheduleOffset, forKey: .scheduleOffset)
        try fields.encode(accepted, forKey: .accepted)
        try fields.encode(applied, forKey: .applied)
        try fields.encodeIfPresent(retiringTLS, forKey: .retiringTLS)
        try fields.encode(source, forKey: .source)
        try fields.encodeIfPresent(sourceFolder, forKey: .sourceFolder)
    }
}

extension KeyedDecodingContainer {
    fileprivate func required<Value: Decodable>(_ key: Key) throws -> Value {
        try decode(Value.self, forKey: key)
    }

    fileprivate func optional<Value: Decodable>(_ key: Key) throws -> Value? {
        try decodeIfPresent(Value.self, forKey: key)
    }
}
