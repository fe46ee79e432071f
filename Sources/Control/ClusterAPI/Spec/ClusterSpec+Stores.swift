extension ClusterSpec {
    /// The spec fields that hold a backup store.
    package enum StoreSlot: String, CaseIterable, Hashable, Sendable {
        case primary
        case secondary
        case standby
        case standbySecondary = "standby-secondary"

        /// The store is another cluster's, and is only read.
        package var isStandby: Bool { self == .standby || self == .standbySecondary }

        package var path: String {
            switch self {
            case .primary: "spec.backup.store"
            case .secondary: "spec.backup.secondary.store"
            case .standby: "spec.standby.store"
            case .standbySecondary: "spec.standby.secondary.store"
            }
        }
    }

    /// The store as declared. A standby store that defaults to `spec.backup.store` is empty.
    package subscript(store slot: StoreSlot) -> Backup.Store {
        get {
            switch slot {
            case .primary: backup.store
            case .secondary: backup.secondary.store
            case .standby: standby?.store ?? Backup.Store()
            case .standbySecondary: standby?.secondary ?? Backup.Store()
            }
        }
        set {
            switch slot {
            case .primary: backup.store = newValue
            case .secondary: backup.secondary.store = newValue
            case .standby:
                if standby != nil || newValue.isThere { standby[or: Standby()].store = newValue }
            case .standbySecondary:
                if standby != nil || newValue.isThere {
                    standby[or: Standby()].secondary = newValue
                }
            }
        }
    }

    /// Replaces the paths of the stores and of their encryption keys.
    mutating func changeBackupPaths(_ change: (String) -> String) {
        for slot in StoreSlot.allCases {
            var store = self[store: slot]
            store.folder = store.folder.map(change)
            for service in Backup.Service.allCases {
                guard var access = store[service: service] else { continue }
                access.caFile = access.caFile.map(change)
                access.credentialsFile = access.credentialsFile.map(change)
                store[service: service] = access
            }
            self[store: slot] = store
        }
        backup.keyFile = backup.keyFile.map(change)
        if let file = standby?.keyFile { standby?.keyFile = change(file) }
    }
}

extension ClusterSpec.Backup {
    /// The kinds of object store, by their field names.
    package enum Service: String, CaseIterable, Hashable, Sendable {
        case s3
        case azure
        case gcs
    }

    /// The fields that every kind of object store has.
    package struct Access: Hashable, Sendable {
        package var prefix: String?
        /// Nil for the provider's public endpoint. For Azure, it is the account's URL.
        package var endpoint: String?
        package var caFile: String?
        package var caSecretRef: SecretRef?
        /// In the provider's format. Nil to use the environment.
        package var credentialsFile: String?
        package var credentialsSecretRef: SecretRef?
    }
}

extension ClusterSpec.Backup.Store {
    /// Nil unless the store is of this kind.
    package subscript(service service: ClusterSpec.Backup.Service) -> ClusterSpec.Backup.Access? {
        get {
            switch service {
            case .s3: s3?.access
            case .azure: azure?.access
            case .gcs: gcs?.access
            }
        }
        set {
            switch service {
            case .s3: s3 = newValue.map { (s3 ?? .init()).with($0) }
            case .azure: azure = newValue.map { (azure ?? .init()).with($0) }
            case .gcs: gcs = newValue.map { (gcs ?? .init()).with($0) }
            }
        }
    }
}

/// An object store, whose `access` fields can be used as its own: `s3.prefix`.
@dynamicMemberLookup
package protocol ObjectStoreSpec {
    var access: ClusterSpec.Backup.Access { get set }
}

extension ObjectStoreSpec {
    package subscript<Value>(
        dynamicMember field: WritableKeyPath<ClusterSpec.Backup.Access, Value>
    ) -> Value {
        get { access[keyPath: field] }
        set { access[keyPath: field] = newValue }
    }

    fileprivate func with(_ access: ClusterSpec.Backup.Access) -> Self {
        var copy = self
        copy.access = access
        return copy
    }
}
