package import ClusterModel
package import Controller

/// Offline tools for snapshots and data directories.
package protocol RecoveryTools: Sendable {
    /// Takes a snapshot of everything in a copy of a member's data. The copy cannot be reused.
    ///
    /// - Returns: The snapshot's path and its revision, without the bump.
    func salvage(_ copy: SurvivorCopy) async throws(OperatorError) -> Recovery.SourceSnapshot

    /// Reads a snapshot file or an embedded member's data directory, which may be in use.
    func traits(of path: String) async throws(OperatorError) -> DatabaseTraits

    /// Reads where the database in a stopped member's data directory ends.
    ///
    /// - Parameter export: Also writes the changes after a revision to a file, as a `Delta`.
    func tail(
        of data: String,
        export: (after: Int64, path: String)?
    ) async throws(OperatorError) -> DatabaseEnd

    /// Creates the data directories of a new cluster's member and of its copies from a snapshot.
    func restore(_ member: SeedParameters) async throws(OperatorError)

    /// Loads a snapshot into a new directory, or applies a delta log segment to it. With neither,
    /// checks it, and throws `.damaged` if it is. Returns the directory's revision.
    func stage(
        _ directory: String,
        snapshot: String?,
        segment: String?,
        log: String
    ) async throws(OperatorError) -> Int64
}

package struct SurvivorCopy: Sendable {
    /// The directory for the salvage's output and logs.
    package var folder: String
    /// The value of `--data-dir`.
    package var data: String
    /// The name that the survivor was started with.
    package var name: String
    /// The member's binary if it ran upstream etcd; nil for an embedded member.
    package var etcd: String?
    /// Take what can be read, and report where that ends.
    package var isDamaged = false
    /// Asked while a temporary member runs. Once true, it stays so, and the salvage fails.
    package var isAbandoned: @Sendable () -> Bool = { false }

    package init(folder: String, data: String, name: String, etcd: String?) {
        self.folder = folder
        self.data = data
        self.name = name
        self.etcd = etcd
    }
}

/// The parameters for restoring one of the first members of a new cluster.
package struct SeedParameters: Hashable, Sendable {
    package var snapshot: String
    package var salvaged: Recovery.SourceSnapshot
    package var data: String
    package var name: String
    package var peerURL: String
    /// The peer URLs of all members, by name. By default this is the only one.
    package var cluster: [String: String]
    /// The data directories of further members that get the same data, by name.
    package var copies: [String: String] = [:]
    package var token: String
    /// Whether the member will run upstream etcd.
    package var isEtcd: Bool
    /// Turns authentication off, even if the snapshot has it enabled.
    package var disablesAuth = false
    package var extendsLeases = false
    /// A file of `name:password` lines. Each becomes a root user, and authentication is enabled.
    package var rootUsersFile: String?
    /// A file of `SeedUsers`.
    package var usersFile: String?
    package var log: String

    package init(
        snapshot: String,
        salvaged: Recovery.SourceSnapshot,
        data: String,
        name: String,
        peerURL: String,
        token: String,
        isEtcd: Bool,
        disablesAuth: Bool = false,
        rootUsersFile: String? = nil,
        log: String
    ) {
        self.snapshot = snapshot
        self.salvaged = salvaged
        self.data = data
        self.name = name
        self.peerURL = peerURL
        cluster = [name: peerURL]
        self.token = token
        self.isEtcd = isEtcd
        self.disablesAuth = disablesAuth
        self.rootUsersFile = rootUsersFile
        self.log = log
    }
}
