package import ClusterModel
package import Controller
import EtcdClient
import EtcdProto
import GRPC
import NIOCore

extension EtcdMembers {
    package func send(
        _ request: MaintenanceRequest,
        to voter: ExternalVoters.Voter,
        of clusterID: String
    ) async throws(MemberError) {
        let client = writer(of: voter.url)
        do throws(MemberError) {
            let header = try await sending { try await client.status() }.header
            await client.keepConnection()
            guard "\(ClusterID(rawValue: header.clusterID))" == clusterID,
                EtcdMemberID(header.memberID) == voter.id
            else { throw MemberError(.notYet, "another member responds at \(voter.url)") }
            try await Self.send(request, through: client)
        } catch {
            await client.close()
            throw error
        }
        await client.close()
    }

    private static func send(_ request: MaintenanceRequest, through client: EtcdClient)
        async throws(MemberError)
    {
        let lock = MaintenanceRequest.lockID
        switch request {
        case .lock:
            do throws(EtcdClientError) {
                _ = try await client.leaseGrant(id: lock, ttl: MaintenanceRequest.lockSeconds)
            } catch {
                // A full database refuses it, and the next observation shows the alarm.
                if error.status.code == .resourceExhausted {
                    throw MemberError(.notYet, error.description)
                }
                guard error.status.code == .failedPrecondition else { throw MemberError(error) }
                throw MemberError(.notYet, "another operator holds the lock, or has left it")
            }
        case .unlock: try await sending { try await client.leaseRevoke(lock) }
        case .moveLeader(let id): try await sending { try await client.moveLeader(to: number(id)) }
        case .defragment: try await sending { try await client.defragment(timeout: longTimeout) }
        case .disarmNoSpace(let id):
            var alarm = AlarmRequest()
            (alarm.action, alarm.alarm, alarm.memberID) = (.deactivate, .nospace, id.number ?? 0)
            try await sending { try await client.alarm(alarm) }
        }
    }
}
