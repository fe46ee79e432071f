import Keyspace
package import Member

extension LoggedWrite {
    /// A JSON line, whatever the format and level of the rest of the log.
    package func line(at time: String) -> String {
        var line = "{\"level\":\"info\",\"ts\":\"\(time)\",\"msg\":\"write\""
        if case .client(let user, let address) = author {
            line += ",\"user\":\(JSONText.string(user)),\"address\":\"\(address)\""
        }
        line += ",\"operation\":\"\(operationName)\",\"key\":\(Self.json(key))"
        switch operation {
        case .put, .delete: break
        case .deleteRange(let end, let count, let keys):
            line += ",\"rangeEnd\":\(Self.json(end)),\"deleted\":\(count)"
            line += ",\"keys\":[\(keys.map(Self.json).joined(separator: ","))]"
        case .leaseEnd(let id): line += ",\"lease\":\"\(LeaseID(id))\""
        }
        return line + ",\"revision\":\(revision)}\n"
    }

    /// Approximate length of the line.
    var size: Int {
        guard case .deleteRange(let end, _, let keys) = operation else { return 160 + key.count }
        return keys.reduce(160 + key.count + end.count) { $0 + $1.count }
    }

    private var operationName: String {
        switch operation {
        case .put: "put"
        case .delete, .deleteRange: "delete"
        case .leaseEnd: author == .expiry ? "expire" : "revoke"
        }
    }

    private static func json(_ key: [UInt8]) -> String { JSONText.string(KeyText.escaped(key)) }
}
