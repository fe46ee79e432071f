package import EtcdProto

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
        guard let member = JSONText.plainString("member_id", in: json),
            let memberID = MemberID(hex: member),
            let cluster = JSONText.plainString("cluster_id", in: json),
            let clusterID = ClusterID(hex: cluster)
        else { return nil }
        self.init(
            name: JSONText.plainString("name", in: json) ?? "",
            memberID: memberID,
            clusterID: clusterID
        )
    }

    /// `auth` is for `predatesAuth`, here and in 0.5.0: without it, a member refuses to start on
    /// data that has authentication enabled.
    package var json: String {
        "{\"name\":\(JSONText.string(name)),\"member_id\":\"\(memberID)\","
            + "\"cluster_id\":\"\(clusterID)\",\"auth\":\"supported\"}"
    }

    /// Whether a release without authentication wrote this text.
    static func predatesAuth(json: String) -> Bool {
        JSONText.plainString("auth", in: json) == nil
    }

    /// Compares only the IDs, because names may change.
    package func isOther(than identity: Identity) -> Bool {
        memberID != identity.memberID || clusterID != identity.clusterID
    }
}
