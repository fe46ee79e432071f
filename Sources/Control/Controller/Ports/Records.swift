package import ClusterAPI
package import ClusterModel

/// Stores what the operator knows about one cluster: its record, status, events and journal.
package protocol Records: Sendable {
    var name: ClusterName { get }

    /// Where the records are stored, for messages.
    var location: String { get }

    // MARK: - Record

    /// Nil if the cluster has no record.
    func load() async throws(OperatorError) -> ClusterRecord?

    /// Returns once the record is durable.
    func save(_ record: ClusterRecord) async throws(OperatorError)

    /// Stores the spec of a cluster that has no record, so that users can see why it is not up.
    func saveDeclaration(_ cluster: EtcdCluster) async throws(OperatorError)

    /// Removes everything stored for a cluster that was never created. Removes nothing and returns
    /// false if there is any trace of a real cluster.
    func removeDeclaration() async throws(OperatorError) -> Bool

    // MARK: - Status

    func status() async throws(OperatorError) -> ClusterStatus?

    /// - Parameter creating: If false, fails when nothing is stored for the cluster: a discarded
    ///   cluster must leave no trace (safety rule 11).
    func saveStatus(_ status: ClusterStatus, creating: Bool) async throws(OperatorError)

    /// Stores the cluster's `EtcdBackup` objects with their statuses.
    func saveBackupRequests(_ requests: [EtcdBackup]) async throws(OperatorError)

    /// Tells the backup jobs which `EtcdBackup`s keep their backups; nil if that is unknown.
    func saveKeptRequests(_ names: [String]?) async throws(OperatorError)

    // MARK: - Events and journal

    func appendEvent(_ event: Event) async throws(OperatorError)

    func journal() async throws(OperatorError) -> [JournalEntry]

    func appendToJournal(_ entry: JournalEntry) async throws(OperatorError)

    /// The entries of steps that had begun when the previous operator exited.
    func unfinishedSteps() async -> [JournalEntry]

    /// Best effort: a failure costs at most a journal line after a crash.
    func saveUnfinishedSteps(_ entries: [JournalEntry]) async
}

extension Records {
    /// Saves a record unless it breaks an invariant. The controller saves only through this.
    func commit(_ record: ClusterRecord) async throws(OperatorError) {
        if let why = record.brokenInvariant {
            throw OperatorError(
                .state,
                "refusing to save the record of \(record.cluster): \(why)",
                at: location,
                remedy: "this is a bug in the operator; report it with the cluster's journal"
            )
        }
        try await save(record)
    }
}
