import EtcdProto
import GRPC
import Keyspace
import Member

/// `etcdserverpb.Cluster`: lists and changes the membership.
struct ClusterService {
    let calls: ServiceCalls

    private var member: Member { calls.member }

    func method(_ name: Substring) -> GRPCMethod? {
        switch name {
        case "MemberList": calls.unary(list)
        case "MemberAdd": calls.unary(requiring: .root, add)
        case "MemberRemove": calls.unary(requiring: .root, remove)
        case "MemberUpdate": calls.unary(requiring: .root, update)
        case "MemberPromote": calls.unary(requiring: .root, promote)
        default: nil
        }
    }

    private func list(
        _ request: MemberListRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<MemberListResponse>
    ) {
        func answer() {
            if let error = calls.auth.denial(of: call, .login) { return reply(.failure(error)) }
            var response = MemberListResponse()
            response.header = calls.bareHeader
            response.members = member.membership.members.map(ClusterMember.init)
            reply(.success(response))
        }
        guard request.linearizable else { return answer() }
        member.read { error in
            if let error { reply(.failure(error)) } else { answer() }
        }
    }

    private func add(
        _ request: MemberAddRequest,
        _ reply: @escaping ServiceCalls.Reply<MemberAddResponse>
    ) {
        member.addMember(
            peerURLs: request.peerUrls,
            isLearner: request.isLearner,
            // etcd leaves the token out of the member ID here; the time distinguishes equal URLs.
            token: "",
            unixSeconds: WallClock.milliseconds() / 1_000
        ) { result in
            reply(
                result.map { change in
                    var response = MemberAddResponse()
                    response.header = self.calls.bareHeader
                    response.member = ClusterMember(change.added)
                    response.members = change.all.map(ClusterMember.init)
                    return response
                }
            )
        }
    }

    private func remove(
        _ request: MemberRemoveRequest,
        _ reply: @escaping ServiceCalls.Reply<MemberRemoveResponse>
    ) {
        member.removeMember(MemberID(rawValue: request.id)) { result in
            reply(
                result.map { members in
                    var response = MemberRemoveResponse()
                    response.header = self.calls.bareHeader
                    response.members = members.map(ClusterMember.init)
                    return response
                }
            )
        }
    }

    private func update(
        _ request: MemberUpdateRequest,
        _ reply: @escaping ServiceCalls.Reply<MemberUpdateResponse>
    ) {
        let id = MemberID(rawValue: request.id)
        member.updateMember(id, peerURLs: request.peerUrls) { result in
            reply(
                result.map { members in
                    var response = MemberUpdateResponse()
                    response.header = self.calls.bareHeader
                    response.members = members.map(ClusterMember.init)
                    return response
                }
            )
        }
    }

    private func promote(
        _ request: MemberPromoteRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<MemberPromoteResponse>
    ) {
        let id = MemberID(rawValue: request.id)
        // Only a token that was just validated is safe to put into an HTTP header.
        let token = calls.auth.isEnabled ? call.authToken : nil
        let forwarding = PromotionForwarder(id, token: token, calls.loop) { result in
            reply(
                result.map { members in
                    var response = MemberPromoteResponse()
                    response.header = self.calls.bareHeader
                    response.members = members.map(ClusterMember.init)
                    return response
                }
            )
        }
        forwarding.run()
    }
}

extension ClusterMember {
    fileprivate init(_ member: MemberInfo) {
        self.init()
        id = member.id.rawValue
        name = member.name
        peerUrls = member.peerURLs
        clientUrls = member.clientURLs
        isLearner = member.isLearner
    }
}
