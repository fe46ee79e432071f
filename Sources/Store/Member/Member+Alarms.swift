package import EtcdProto
import Keyspace
import Logging

extension Member {
    /// Proposes an alarm for member `id`, or for the whole cluster if `id` is 0. Replies once the
    /// alarm is applied locally or the proposal fails.
    package func raise(
        _ alarm: AlarmType,
        of id: MemberID,
        _ reply: @escaping (_ isRaised: Bool) -> Void = { _ in }
    ) {
        var request = InternalRaftRequest()
        request.alarm.action = .activate
        request.alarm.memberID = id.rawValue
        request.alarm.alarm = alarm
        propose(request) { [weak self] result in
            guard case .failure(let error) = result else { return reply(true) }
            self?.logger.warning(
                "failed to raise alarm",
                metadata: ["alarm": "\(alarm)", "of": "\(id)", "why": "\(error)"]
            )
            reply(false)
        }
    }

    /// What the quota counts. Unused space is not among it, since that comes back by itself.
    var spaceTaken: Int64 { backend.sizeInUse + Int64(keyspace.pendingBytes) }

    /// Whether `result` is a quota failure that calls for a NOSPACE alarm. Each voter, leader or
    /// not, checks its own size. Any member's alarm blocks all writes, so a second one is not
    /// needed. Unlike in etcd, a learner raises none: it may yet be removed for its size.
    func needsSpaceAlarm(after result: Result<ApplyResponse, EtcdError>) -> Bool {
        guard case .failure(.noSpace) = result else { return false }
        return membership.member(configuration.memberID)?.isLearner == false
            && !keyspace.isRaised(.nospace)
    }

    /// Raises this member's NOSPACE alarm, unless it is already raised or proposed, and then
    /// replies.
    func raiseSpaceAlarm(_ reply: @escaping () -> Void) {
        let isRaised = keyspace.alarms.contains { alarm in
            alarm.alarm == .nospace && alarm.memberID == configuration.memberID.rawValue
        }
        if isRaised { return reply() }
        spaceAlarmWaiters.append(reply)
        guard spaceAlarmWaiters.count == 1 else { return }
        raise(.nospace, of: configuration.memberID) { [weak self] isRaised in
            guard let self else { return }
            if isRaised {
                logger.warning(
                    "backend quota exceeded; raised NOSPACE alarm",
                    metadata: [
                        "bytes": "\(spaceTaken)", "quota": "\(quota.limitBytes ?? 0)",
                    ]
                )
            }
            let waiters = spaceAlarmWaiters
            spaceAlarmWaiters = []
            for reply in waiters { reply() }
        }
    }
}
