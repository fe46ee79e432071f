internal import EtcdProto
internal import FoundationEssentials

/// The user behind a request, and the auth revision at which that was established.
package struct AuthIdentity: Hashable, Sendable {
    package let name: String
    package let revision: UInt64

    package init(name: String, revision: UInt64) {
        self.name = name
        self.revision = revision
    }

    package static let anonymous = AuthIdentity(name: "", revision: 0)
}

// Every check passes while authentication is disabled.
extension AuthStore {
    package enum Access: Sendable {
        case read, write
    }

    /// Requires the root role. As in etcd, the identity's revision is not checked.
    package func checkRoot(_ identity: AuthIdentity) throws(EtcdError) {
        if let denial = rootDenial(identity) { throw denial }
    }

    /// Why `checkRoot` fails; nil if it passes.
    func rootDenial(_ identity: AuthIdentity) -> EtcdError? {
        guard isEnabled else { return nil }
        guard !identity.name.isEmpty else { return .userEmpty }
        guard let granted = grants[Data(identity.name.utf8)] else { return .userNotFound }
        return granted.isRoot ? nil : .permissionDenied
    }

    /// Requires access to every key that the range can hold.
    package func check(
        _ access: Access,
        _ range: @autoclosure () -> KeyRange,
        by identity: AuthIdentity
    ) throws(EtcdError) {
        guard isEnabled else { return }
        guard identity.revision != 0 else { throw .userEmpty }
        guard identity.revision >= revision else { throw .authOldRevision }
        guard let granted = grants[Data(identity.name.utf8)] else { throw .permissionDenied }
        if granted.isRoot { return }
        let keys = access == .read ? granted.readable : granted.writable
        guard keys.covers(range()) else { throw .permissionDenied }
    }

    /// Rejects a finished read if users or roles differ from those it was authenticated against.
    package func checkUnchanged(since identity: AuthIdentity) throws(EtcdError) {
        if isEnabled, identity.revision != 0, identity.revision != revision {
            throw .authOldRevision
        }
    }
}
