import ArgumentParser
import ClusterAPI

/// The kinds that `get` lists: resources, and a cluster's members, backups and events.
package enum ListedKind: String, CaseIterable {
    case clusters, members, backups, events
    case etcdBackups = "etcdbackups"
    case etcdUsers = "etcdusers"

    package init?(_ word: String) {
        let name = word.lowercased()
        if let kind = ResourceKind(name) {
            self =
                switch kind {
                case .etcdCluster: .clusters
                case .etcdBackup: .etcdBackups
                case .etcdUser: .etcdUsers
                }
        } else if let kind = ListedKind(rawValue: name) ?? ListedKind(rawValue: name + "s") {
            self = kind
        } else if name == "ev" {
            self = .events
        } else {
            return nil
        }
    }

    package init(checking word: String) throws {
        guard let kind = ListedKind(word) else {
            let known = ResourceKind.allValueStrings + ListedKind.allCases.map(\.rawValue)
            let hint = Suggestion.hint(for: word, among: known)
            throw ValidationError(
                "unknown kind \"\(word)\": expected etcdclusters (ec), etcdbackups (eb), "
                    + "etcdusers (eu), members, backups or events\(hint)"
            )
        }
        self = kind
    }

    package var noun: String { self == .etcdBackups ? "EtcdBackup resources" : rawValue }
}
