import EtcdProto

// The members in the form of etcd's old v2 store, which is what `Snapshot.Data` of a message to a
// peer holds: etcd 3.5 knows of members, removed ones and the cluster version from there only.
//
// It is a tree of nodes, written as JSON. A directory has `Children`, by name; a leaf has a `Value`
// and null for them. Of a cluster with one member that has started, and one removed:
// ```
// /0/members/8e9e05c52164694d/raftAttributes   {"peerURLs":["http://10.0.0.1:2380"]}
// /0/members/8e9e05c52164694d/attributes       {"name":"a","clientURLs":["http://10.0.0.1:2379"]}
// /0/removed_members/91bc3c398fb3c146          (empty)
// /0/version                                   3.5.0
// /1                                           (a directory: user data of the v2 API, long gone)
// ```
extension Membership {
    package var v2Store: [UInt8] {
        var tree = V2Tree()
        for member in members {
            let path = ["0", "members", member.id.description]
            tree.set(path + ["raftAttributes"], member.raftAttributes)
            // A name without client URLs came from the conf change and is not published yet.
            if !member.clientURLs.isEmpty { tree.set(path + ["attributes"], member.attributes) }
        }
        for id in removed { tree.set(["0", "removed_members", id.description], []) }
        if let clusterVersion {
            tree.set(["0", "version"], Array(clusterVersion.description.utf8))
        }
        var writer = JSONWriter()
        writer.field("Root", tree.root)
        writer.field("CurrentIndex", tree.index)
        writer.field("CurrentVersion", 2)
        return writer.finished()
    }

    /// Parses a v2 store written by etcd 3.4 to 3.6, ignoring everything but the membership.
    package init(v2Store bytes: [UInt8]) throws(JSONError) {
        guard let cluster = try V2Node.root(in: bytes)?["0"] else {
            throw JSONError(reason: "v2 store has no directory /0")
        }
        var members: [MemberInfo] = []
        for (name, node) in cluster["members"]?.sorted ?? [] {
            let id = try Membership.id(name)
            guard !members.contains(where: { $0.id == id }) else {
                throw JSONError(reason: "duplicate member \(id)")
            }
            members.append(try MemberInfo(id: id, v2Node: node))
        }
        self.init(members: members)
        for (name, _) in cluster["removed_members"]?.sorted ?? [] {
            let id = try Membership.id(name)
            if !isRemoved(id) { markRemoved(id) }
        }
        if let node = cluster["version"] {
            guard let version = ServerVersion(node.value ?? "") else {
                throw JSONError(reason: "invalid cluster version")
            }
            setClusterVersion(version)
        }
    }

    /// Whether the store has keys (under `/1`), or users or roles (under `/2`), of the v2 API.
    static func hasUserData(v2Store bytes: [UInt8]) throws(JSONError) -> Bool {
        let root = try V2Node.root(in: bytes)
        // The directories of users and roles remain when they are empty.
        let hasUsers = root?["2"]?.sorted.contains { $0.value.hasChildren }
        return root?["1"]?.hasChildren == true || hasUsers == true
    }

    private static func id(_ name: String) throws(JSONError) -> MemberID {
        guard let id = MemberID(hex: name) else {
            throw JSONError(reason: "v2 node name is not a member ID")
        }
        return id
    }
}

extension MemberInfo {
    fileprivate var raftAttributes: [UInt8] {
        var writer = JSONWriter()
        writer.field("peerURLs", peerURLs)
        if isLearner { writer.field("isLearner", true) }
        return writer.finished()
    }

    fileprivate var attributes: [UInt8] {
        var writer = JSONWriter()
        if !name.isEmpty { writer.field("name", name) }
        if !clientURLs.isEmpty { writer.field("clientURLs", clientURLs) }
        return writer.finished()
    }

    fileprivate init(id: MemberID, v2Node node: V2Node) throws(JSONError) {
        guard let raft = node["raftAttributes"] else {
            throw JSONError(reason: "member \(id) has no raftAttributes")
        }
        let stored = try MemberInfo(json: raft.bytes)
        self.init(id: id, peerURLs: stored.peerURLs, isLearner: stored.isLearner)
        if let published = node["attributes"] {
            let attributes = try MemberAttributes(json: published.bytes)
            name = attributes.name
            clientURLs = attributes.clientURLs
        }
    }
}

/// A node of a v2 store that is read.
private struct V2Node: Decodable {
    let value: String?
    let children: [String: V2Node]?

    enum CodingKeys: String, CodingKey {
        case value = "Value"
        case children = "Children"
    }

    private struct Store: Decodable {
        let root: V2Node?

        enum CodingKeys: String, CodingKey { case root = "Root" }
    }

    static func root(in bytes: [UInt8]) throws(JSONError) -> V2Node? {
        try decodeJSON(Store.self, from: bytes).root
    }

    subscript(name: String) -> V2Node? { children?[name] }

    var bytes: [UInt8] { Array((value ?? "").utf8) }
    var hasChildren: Bool { children?.isEmpty == false }
    /// The children, in the order of their names.
    var sorted: [(key: String, value: V2Node)] { children?.sorted { $0.key < $1.key } ?? [] }
}

/// Builds a v2 store. Each leaf counts as one write.
private struct V2Tree {
    private final class Node {
        let path: String
        var value: [UInt8] = []
        /// By name; nil in a leaf.
        var children: [(name: String, node: Node)]?
        var index: UInt64 = 0

        init(path: String, isDirectory: Bool) {
            self.path = path
            children = isDirectory ? [] : nil
        }

        func child(_ name: String, isDirectory: Bool) -> Node {
            if let found = children?.first(where: { $0.name == name }) { return found.node }
            let path = path == "/" ? "/\(name)" : "\(path)/\(name)"
            let node = Node(path: path, isDirectory: isDirectory)
            children?.append((name: name, node: node))
            return node
        }

        /// With the children in order of their names, as Go writes a map.
        var json: JSONWriter {
            var writer = JSONWriter()
            writer.field("Path", path)
            writer.field("CreatedIndex", index)
            writer.field("ModifiedIndex", index)
            writer.field("ExpireTime", "0001-01-01T00:00:00Z")
            writer.field("Value", String(decoding: value, as: UTF8.self))
            guard let children else {
                writer.nullField("Children")
                return writer
            }
            var list = JSONWriter()
            for child in children.sorted(by: { $0.name < $1.name }) {
                list.field(child.name, child.node.json)
            }
            writer.field("Children", list)
            return writer
        }
    }

    private let top = Node(path: "/", isDirectory: true)
    private(set) var index: UInt64 = 0

    init() {
        _ = top.child("0", isDirectory: true)
        _ = top.child("1", isDirectory: true)
    }

    var root: JSONWriter { top.json }

    mutating func set(_ path: [String], _ value: [UInt8]) {
        index += 1
        var node = top
        for (position, name) in path.enumerated() {
            let isNew = node.children?.contains { $0.name == name } == false
            node = node.child(name, isDirectory: position < path.count - 1)
            if isNew { node.index = index }
        }
        node.value = value
    }
}
