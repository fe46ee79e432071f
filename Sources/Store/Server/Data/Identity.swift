package import EtcdProto
import FoundationEssentials

/// The contents of `identity.json`, a readable copy of the WAL metadata that identifies the
/// directory's member. For example:
/// `{"name":"a","member_id":"8e9e05c5","cluster_id":"cdf81819","auth":"supported"}`.
package struct Identity: Hashable, Sendable {
    package let name: String
    package let memberID: MemberID
    package let clusterID: ClusterID

    package init(name: String, memberID: MemberID, clusterID: ClusterID) {
        self.name = name
        self.memberID = memberID
        self.clusterID = clusterID
    }

    package init?(json: String) {
        struct Fields: Decodable { let name, memberId, clusterId: String? }
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        guard let fields = try? decoder.decode(Fields.self, from: Data(json.utf8)),
            let memberID = fields.memberId.flatMap({ MemberID(hex: $0) }),
            let clusterID = fields.clusterId.flatMap({ ClusterID(hex: $0) })
        else { return nil }
        self.init(name: fields.name ?? "", memberID: memberID, clusterID: clusterID)
    }

    /// `auth` is for `predatesAuth`, here and in 0.5.0: without it, a member refuses to start on
    /// data that has authentication enabled.
    package var json: String {
        "{\"name\":\(JSONText.string(name)),\"member_id\":\"\(memberID)\","
            + "\"cluster_id\":\"\(clusterID)\",\"auth\":\"supported\"}"
    }

    /// Whether a release without authentication wrote this text. The key counts in a damaged file
    /// too, or a salvage would replay writes that were denied.
    static func predatesAuth(json: String) -> Bool {
        json.firstRange(of: #""auth":"#) == nil
    }

    /// Compares only the IDs, because names may change.
    package func isOther(than identity: Identity) -> Bool {
        memberID != identity.memberID || clusterID != identity.clusterID
    }
}
