package import ClusterAPI
package import Controller
package import Logging
package import Machine
package import Planning
import Synchronization
import SystemClock

/// Keeps the data of one cluster's members in its directory, or on disks linked from there.
package final class DirectoryVolumes: Volumes {
    let directory: ClusterDirectory
    /// Where deleted clusters go.
    let trash: String
    let processes: any ProcessHost
    let tools: any RecoveryTools
    let programs: any BinaryStore
    let ballast: Ballast?
    /// Holds passwords while a tool reads them; nil for the member's directory.
    let secretsDirectory: String?
    let clocks: Clocks
    let logger: Logger
    /// When a purge last failed, by path, on the monotonic clock.
    let stuckTrash = Mutex<[String: Duration]>([:])
    /// The failed attempts to make safety backups from the trash, by restore.
    let failedSaves = Mutex<[String: UnsavedData]>([:])

    package init(
        _ directory: ClusterDirectory,
        trash: String,
        processes: any ProcessHost,
        tools: any RecoveryTools,
        programs: any BinaryStore,
        ballast: Ballast? = nil,
        secretsDirectory: String? = nil,
        clocks: Clocks = .machine,
        logger: Logger
    ) {
        self.directory = directory
        self.trash = trash
        self.processes = processes
        self.tools = tools
        self.programs = programs
        self.ballast = ballast
        self.secretsDirectory = secretsDirectory
        self.clocks = clocks
        self.logger = logger
    }

    package var location: String { directory.path }

    package func location(of member: String) -> String { directory.member(member).path }

    // MARK: - Creating

    package func predecessors(of cluster: EtcdCluster) async throws(OperatorError) -> [String]? {
        let deleted = try directory.predecessorUIDs(trash: trash)
        // Members on their own disks outlive a lost state directory, and are newer than any backup.
        let others = try directory.membersElsewhere(on: cluster.spec.storage.paths, except: deleted)
        guard let first = others.first else { return deleted.isEmpty ? nil : deleted }
        throw OperatorError(
            .refused,
            "found data of cluster \(cluster.name), but the state directory has no record of it",
            at: first,
            remedy:
                "restore the state directory, or link every member directory into "
                + "\(directory.path)/members; if the data is not needed, move it away"
        )
    }

    package func initialize(uid: String) async throws(OperatorError) {
        try directory.writeSentinel(uid)
    }

    package func missingDisks(of spec: ClusterSpec) async -> [String] {
        spec.storage.paths.filter { !directory.canStoreMember(in: $0) }
    }

    package func stamp(_ member: String, in record: ClusterRecord) async throws(OperatorError) {
        let files = directory.member(member)
        if let disk = record.member(member)?.disk { try files.create(on: disk, of: record) }
        guard let problem = try files.stamp(record) else { return }
        logger.warning(
            "cannot update a member's copy of the cluster record",
            metadata: ["error": "\(problem)"]
        )
    }

    package func updateCopies(of record: ClusterRecord) async -> [OperatorError] {
        directory.renewCopies(record)
    }

    // MARK: - Checking

    package func checkUnused(_ member: String) async throws(OperatorError) {
        try directory.member(member).claim().release()
    }

    package func checkMovable(_ member: String) async throws(OperatorError) {
        try directory.member(member).claimToMove()?.release()
    }

    package func clusterVersion(in member: String) async throws(OperatorError) -> EtcdVersion? {
        let data = directory.member(member).data
        return try EtcdDatabase(dataDirectory: data, on: directory.disk).clusterVersion()
    }

    package func markDamaged(_ member: String, because reason: String) async throws(OperatorError) {
        try directory.member(member).mark(damage: reason)
    }

    // MARK: - Moving and deleting

    package func move(
        _ member: String,
        from source: String,
        to target: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> Bool {
        let files = directory.member(source)
        let claim = try files.claim()
        defer { claim.release() }
        // An empty directory has no owner. Move it if it has swapped paths with another member's
        // data.
        let isSwapped =
            files.state(in: record) == .empty
            && directory.member(member).state(in: record) == .misplaced(owner: source)
        guard isSwapped || files.state(in: record) == .misplaced(owner: member) else {
            return false
        }
        try files.move(to: directory.member(target), as: member, record)
        return true
    }

    package func moveToTrash(
        _ member: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> String? {
        try directory.member(member).discard(at: clocks.wallNow().fileName, of: record)
    }

    package func discard(_ record: ClusterRecord) async throws(OperatorError) -> String {
        let claims = try directory.claims(record.uid)
        defer { for claim in claims { claim.release() } }
        let place = "\(trash)/\(clocks.wallNow().fileName)-\(record.namespace)-\(record.name)"
        try directory.discard(to: place)
        return place
    }

    package func purge(_ trash: String) async throws(OperatorError) {
        do throws(OperatorError) {
            try directory.purge(trash)
        } catch {
            let now = clocks.monotonicNow()
            stuckTrash.withLock { $0[trash] = now }
            throw error
        }
    }
}
