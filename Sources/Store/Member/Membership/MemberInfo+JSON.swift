import EtcdProto

extension MemberInfo {
    /// A member as Go encodes it. An absent field has its zero value.
    struct Fields: Decodable {
        let id: UInt64?
        let peerURLs: [String]?
        let isLearner: Bool?
        let name: String?
        let clientURLs: [String]?
        /// Only in the context of a conf change.
        let isPromote: Bool?
    }

    /// The member as the `members` bucket and bootstrap entries hold it.
    package var json: [UInt8] {
        var writer = JSONWriter()
        write(into: &writer)
        return writer.finished()
    }

    /// Unknown fields are ignored.
    package init(json bytes: [UInt8]) throws(JSONError) {
        self.init(try decodeJSON(Fields.self, from: bytes))
    }

    /// Parses the response of a peer's `/members` endpoint.
    package static func list(json bytes: [UInt8]) throws(JSONError) -> [MemberInfo] {
        try decodeJSON([Fields]?.self, from: bytes)?.map { MemberInfo($0) } ?? []
    }

    /// Encodes the response of the `/members` endpoint, in the given order.
    package static func json(list members: [MemberInfo]) -> [UInt8] {
        let items = members.map(\.json).joined(separator: ",".utf8)
        return [UInt8(ascii: "[")] + Array(items) + [UInt8(ascii: "]")]
    }

    init(_ fields: Fields) {
        self.init(
            id: MemberID(rawValue: fields.id ?? 0),
            peerURLs: fields.peerURLs ?? [],
            isLearner: fields.isLearner ?? false,
            name: fields.name ?? "",
            clientURLs: fields.clientURLs ?? []
        )
    }

    func write(into writer: inout JSONWriter) {
        writer.field("id", id.rawValue)
        writer.field("peerURLs", peerURLs)
        if isLearner { writer.field("isLearner", true) }
        if !name.isEmpty { writer.field("name", name) }
        if !clientURLs.isEmpty { writer.field("clientURLs", clientURLs) }
    }
}

/// The value that 3.5 writes to `/0/members/<id>/attributes`:
/// `{"name":"a","clientURLs":["http://..."]}`.
struct MemberAttributes: Hashable, Sendable {
    var name: String
    var clientURLs: [String]
}

extension MemberAttributes {
    init(json bytes: [UInt8]) throws(JSONError) {
        let member = try MemberInfo(json: bytes)
        self.init(name: member.name, clientURLs: member.clientURLs)
    }
}

extension MembershippbClusterMemberAttrSetRequest {
    var attributes: MemberAttributes {
        MemberAttributes(name: memberAttributes.name, clientURLs: memberAttributes.clientUrls)
    }
}
