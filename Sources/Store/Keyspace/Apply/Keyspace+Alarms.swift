package import EtcdProto
internal import SwiftProtobuf

/// Alarms are activated and disarmed through the Raft log, so that all members reject the same
/// entries.
///
/// Each row of the `alarm` bucket is one alarm: an encoded `AlarmMember` key with an empty value.
extension Keyspace {
    /// The active alarms, sorted by type and member ID.
    package var alarms: [AlarmMember] {
        guard !buckets.isEmpty(.alarm) else { return [] }
        return buckets.entries(.alarm)
            // Ignore rows that do not decode; no member wrote them.
            .compactMap { try? AlarmMember(serializedBytes: $0.key) }
            .sorted { ($0.alarm.rawValue, $0.memberID) < ($1.alarm.rawValue, $1.memberID) }
    }

    package func isRaised(_ alarm: AlarmType) -> Bool {
        alarms.contains { $0.alarm == alarm }
    }

    func perform(_ request: AlarmRequest) -> AlarmResponse {
        var response = AlarmResponse()
        var alarm = AlarmMember()
        alarm.memberID = request.memberID
        alarm.alarm = request.alarm
        let isRaised = alarms.contains(alarm)
        switch request.action {
        case .get:
            response.alarms = alarms.filter { request.alarm == .none || $0.alarm == request.alarm }
        case .activate where request.alarm != .none:
            if !isRaised { write(.alarm, alarm.row("alarm"), []) }
            response.alarms = [alarm]
        case .deactivate where isRaised:
            write(.alarm, alarm.row("alarm"), nil)
            response.alarms = [alarm]
        case .activate, .deactivate, .UNRECOGNIZED: break
        }
        return response
    }

    /// The error with which the active alarms reject a request, or nil if they allow it.
    func refusal(of request: LogRequest) -> EtcdError? {
        guard !buckets.isEmpty(.alarm) else { return nil }
        if request.usesKeys, isRaised(.corrupt) { return .corrupt }
        if isRaised(.nospace), request.takesSpace(countingNested: countsNestedPuts) {
            return .noSpace
        }
        return nil
    }

    /// Whether NOSPACE rejects puts in nested transactions. Current etcd does; 3.5.1 and our
    /// earlier releases do not. All members must apply the same entries, so the cluster version
    /// decides.
    private var countsNestedPuts: Bool {
        guard let version = buckets[.cluster, Array("clusterVersion".utf8)] else { return false }
        let numbers = String(decoding: version, as: UTF8.self).split(separator: ".")
        return !numbers.map { Int($0) ?? 0 }.lexicographicallyPrecedes([3, 6])
    }
}

extension LogRequest {
    /// Whether a NOSPACE alarm rejects this request.
    fileprivate func takesSpace(countingNested: Bool) -> Bool {
        switch content {
        case .keys(let keys): keys.puts(withinLevels: countingNested ? .max : 1)
        case .other(let other): other.hasLeaseGrant
        }
    }

    /// Whether a CORRUPT alarm rejects this request.
    fileprivate var usesKeys: Bool {
        other.map { $0.hasCompaction || $0.hasLeaseGrant || $0.hasLeaseRevoke } ?? true
    }
}

extension KeyRequest {
    /// Whether it is a put, or has one within so many levels of transactions.
    fileprivate func puts(withinLevels levels: Int) -> Bool {
        switch self {
        case .put: true
        case .txn(let txn):
            levels > 0 && (txn.success + txn.failure).contains { $0.puts(withinLevels: levels - 1) }
        case .range, .delete, .empty: false
        }
    }
}
