package import EtcdProto
package import NIOHTTP1

/// Decides whether a peer may open a stream. The order of checks, status codes and messages match
/// etcd's, because the dialing member acts on them.
package enum StreamHandshake {
    package enum Verdict: Hashable, Sendable {
        case open(StreamKind, peer: MemberID)
        case refuse(status: Int, body: String)
        /// The sender is not in the local membership; `urls` are from its headers.
        case stranger(MemberID, urls: [String])
    }

    /// `isRemoved` and `isMember` query the locally applied membership.
    package static func judge(
        _ head: HTTPRequestHead,
        identity: PeerIdentity,
        isRemoved: (MemberID) -> Bool,
        isMember: (MemberID) -> Bool
    ) -> Verdict {
        guard head.method == .GET else {
            return .refuse(status: 405, body: "Method Not Allowed")
        }
        if let problem = identity.incompatibility(of: head.headers) {
            return .refuse(status: 412, body: problem)
        }
        let path = head.uri.prefix { $0 != "?" }
        guard let slash = path.lastIndex(of: "/"),
            let kind = StreamKind.allCases.first(where: { $0.path == path[..<slash] })
        else { return .refuse(status: 404, body: "invalid path") }
        guard let peer = MemberID(hex: path[path.index(after: slash)...]) else {
            return .refuse(status: 404, body: "invalid from")
        }
        if isRemoved(peer) { return .refuse(status: 410, body: "removed member") }
        guard isMember(peer) else { return .stranger(peer, urls: urls(of: head.headers)) }
        guard head.headers.first(name: "X-Raft-To") == identity.memberID.description else {
            return .refuse(status: 412, body: "to field mismatch")
        }
        return .open(kind, peer: peer)
    }

    package static func urls(of headers: HTTPHeaders) -> [String] {
        headers.first(name: "X-PeerURLs").map { $0.split(separator: ",").map(String.init) } ?? []
    }
}
