import EtcdProto
import Keyspace
import Member

// Downgrades, which lower the cluster version so that members of the previous version may join.
extension MaintenanceService {
    func downgrade(
        _ request: DowngradeRequest,
        _ reply: @escaping ServiceCalls.Reply<DowngradeResponse>
    ) {
        let answer: (EtcdError?) -> Void = { error in
            if let error { return reply(.failure(error)) }
            var response = DowngradeResponse()
            // Major and minor only.
            if let version = self.member.membership.clusterVersion {
                response.version = "\(version.major).\(version.minor)"
            }
            response.header = self.calls.header()
            reply(.success(response))
        }
        switch request.action {
        case .validate: member.validateDowngrade(to: request.version, answer)
        case .enable: member.enableDowngrade(to: request.version, answer)
        case .cancel:
            // From 3.6 on, there need not be anything to cancel.
            let isLenient = member.configuration.serverVersion.minor >= 6
            member.cancelDowngrade { answer(isLenient && $0 == .noInflightDowngrade ? nil : $0) }
        case .UNRECOGNIZED:
            // gRPC's Unknown code, as etcd uses for a plain Go error.
            reply(.failure(EtcdError(code: 2, message: "etcdserver: unknown method")))
        }
    }
}
