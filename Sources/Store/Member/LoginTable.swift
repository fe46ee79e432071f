import EtcdProto
import Keyspace
import Raft

/// A member's valid simple tokens, as digests, for its peers and for its own next start.
package struct LoginTable: Hashable, Sendable {
    package struct Login: Hashable, Sendable {
        package let digest: String
        package let user: String
        /// The index of the Authenticate entry.
        package let index: UInt64
        package let millisecondsLeft: Int

        package init(digest: String, user: String, index: UInt64, millisecondsLeft: Int) {
            self.digest = digest
            self.user = user
            self.index = index
            self.millisecondsLeft = millisecondsLeft
        }
    }

    /// Bounds the work that clients cause by logging in for every request.
    fileprivate static let maxLogins = 10_000

    package var clusterID: UInt64
    /// Every command that invalidates a token raises it, so the table holds only at this revision.
    package let authRevision: UInt64
    package let appliedIndex: UInt64
    package var logins: [Login] = []

    package init(clusterID: UInt64, authRevision: UInt64, appliedIndex: UInt64) {
        self.clusterID = clusterID
        self.authRevision = authRevision
        self.appliedIndex = appliedIndex
    }
}

extension Member {
    package var loginTable: LoginTable {
        var table = LoginTable(
            clusterID: clusterID.rawValue,
            authRevision: keyspace.auth.revision,
            appliedIndex: appliedIndex.rawValue
        )
        let logins = tokens.logins(tickMilliseconds: configuration.tickMilliseconds)
        table.logins = Array(logins.prefix(LoginTable.maxLogins))
        return table
    }

    /// Accepts the table's tokens for the rest of their TTL. Returns false, and accepts none, if it
    /// is from another cluster or auth revision.
    package func merge(_ table: LoginTable, ageMilliseconds age: Int) -> Bool {
        guard table.clusterID == clusterID.rawValue, table.authRevision == keyspace.auth.revision
        else { return false }
        for login in table.logins where login.millisecondsLeft > age {
            let ticks = (login.millisecondsLeft - age) / configuration.tickMilliseconds
            tokens.add(login, ticksLeft: ticks)
        }
        return true
    }
}
