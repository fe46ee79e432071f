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
        _ range: KeyRange,
        by identity: AuthIdentity
    ) throws(EtcdError) {
        let end: [UInt8] =
            switch range.end {
            case .single: []
            case .below(let end): end
            case .unbounded: [0]
            }
        try permissions(of: identity).check(access, range.from.span, to: end.span)
    }

    func permissions(of identity: AuthIdentity) -> Permissions {
        guard isEnabled else { return .all }
        guard identity.revision != 0 else { return .denied(.userEmpty) }
        guard identity.revision >= revision else { return .denied(.authOldRevision) }
        guard let granted = grants[Data(identity.name.utf8)] else {
            return .denied(.permissionDenied)
        }
        return granted.isRoot ? .all : .granted(granted)
    }

    /// Rejects a finished read if users or roles differ from those it was authenticated against.
    package func checkUnchanged(since identity: AuthIdentity) throws(EtcdError) {
        if isEnabled, identity.revision != 0, identity.revision != revision {
            throw .authOldRevision
        }
    }
}

/// What one caller may do, looked up once for all keys of a request.
enum Permissions {
    case all
    case granted(Grants)
    case denied(EtcdError)

    /// Takes a request's `key` and `range_end`.
    func check(_ access: AuthStore.Access, _ key: Span<UInt8>, to end: Span<UInt8>)
        throws(EtcdError)
    {
        switch self {
        case .all: break
        case .denied(let error): throw error
        case .granted(let grants):
            let keys = access == .read ? grants.readable : grants.writable
            guard keys.covers(key, to: end) else { throw .permissionDenied }
        }
    }

    func check(_ access: AuthStore.Access, _ key: Span<UInt8>) throws(EtcdError) {
        try check(access, key, to: key.extracting(first: 0))
    }
}
