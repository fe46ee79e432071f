import Adapters

/// The command in an entry of a simulated member's log.
package enum Command: Hashable {
    /// A leader's first entry.
    case nothing
    case put(key: String, value: String)
    case add(UInt64, url: String, isLearner: Bool)
    /// A member publishes its name after starting.
    case name(UInt64, String)
    case promote(UInt64)
    case remove(UInt64)
    /// Sets the revision from which a restored cluster continues.
    case begin(revision: Int64)
    case delete(key: String)
    /// Revokes every lease granted so far.
    case revokeLeases
    /// Replaces all users and roles.
    case auth(AuthState)
    /// Sets the cluster's minor version, and the one that it is being downgraded to.
    case version(Int, downgrade: Int?)

    /// Whether a restore preserves this command.
    var isData: Bool {
        switch self {
        case .put, .delete, .auth, .revokeLeases: true
        default: false
        }
    }

    var isReconfiguration: Bool {
        switch self {
        case .add, .promote, .remove: true
        default: false
        }
    }
}

extension Command {
    var bytes: [UInt8] { Array(text.utf8) }

    private var text: String {
        switch self {
        case .nothing: ""
        case .put(let key, let value): "put \(key) \(value)"
        case .add(let id, let url, let isLearner): "add \(id) \(url) \(isLearner)"
        case .name(let id, let name): "name \(id) \(name)"
        case .promote(let id): "promote \(id)"
        case .remove(let id): "remove \(id)"
        case .begin(let revision): "begin \(revision)"
        case .delete(let key): "delete \(key)"
        case .revokeLeases: "revoke"
        case .auth(let state):
            "auth " + String(decoding: JSON.encode(state, pretty: false), as: UTF8.self)
        case .version(let minor, let downgrade): "version \(minor) \(downgrade ?? 0)"
        }
    }

    init(_ bytes: [UInt8]) {
        let words = String(decoding: bytes, as: UTF8.self).split(separator: " ").map(String.init)
        func number(_ position: Int) -> UInt64 { UInt64(words[position]) ?? 0 }
        switch (words.first, words.count) {
        case ("put", 3): self = .put(key: words[1], value: words[2])
        case ("add", 4): self = .add(number(1), url: words[2], isLearner: words[3] == "true")
        case ("name", 3): self = .name(number(1), words[2])
        case ("promote", 2): self = .promote(number(1))
        case ("remove", 2): self = .remove(number(1))
        case ("begin", 2): self = .begin(revision: Int64(number(1)))
        case ("delete", 2): self = .delete(key: words[1])
        case ("revoke", 1): self = .revokeLeases
        case ("auth", 2):
            guard let state = try? JSON.decode(AuthState.self, from: Array(words[1].utf8)) else {
                fatalError("invalid users in a simulated log: \(words[1])")
            }
            self = .auth(state)
        case ("version", 3):
            self = .version(Int(number(1)), downgrade: number(2) == 0 ? nil : Int(number(2)))
        case (nil, _): self = .nothing
        default: fatalError("invalid command in a simulated log: \(words)")
        }
    }
}

/// The membership of a simulated cluster, as one member has applied it.
package struct SimulatedMembership: Hashable {
    package struct Member: Hashable {
        package let id: UInt64
        package var name: String
        package let url: String
        package var isLearner: Bool
    }

    /// Sorted by ID, as etcd lists them.
    package private(set) var members: [Member] = []
    package private(set) var removed: Set<UInt64> = []

    package var voters: [Member] { members.filter { !$0.isLearner } }
    package var quorum: Int { voters.count / 2 + 1 }

    package func member(_ id: UInt64) -> Member? {
        members.first { $0.id == id }
    }

    mutating func apply(_ command: Command) {
        switch command {
        case .add(let id, let url, let isLearner):
            members.append(Member(id: id, name: "", url: url, isLearner: isLearner))
            members.sort { $0.id < $1.id }
        case .name(let id, let name):
            if let index = members.firstIndex(where: { $0.id == id }) { members[index].name = name }
        case .promote(let id):
            if let index = members.firstIndex(where: { $0.id == id }) {
                members[index].isLearner = false
            }
        case .remove(let id):
            members.removeAll { $0.id == id }
            removed.insert(id)
        default: break
        }
    }
}
