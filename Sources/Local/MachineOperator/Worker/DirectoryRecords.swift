import BackupJobs
package import ClusterAPI
package import ClusterModel
package import Controller
package import ProcessesAndFiles

/// Stores a cluster's records as files in its directory.
package struct DirectoryRecords: Records {
    private let directory: ClusterDirectory

    package init(_ directory: ClusterDirectory) {
        self.directory = directory
    }

    package var name: ClusterName { directory.name }

    package var location: String { directory.path }

    package func load() async throws(OperatorError) -> ClusterRecord? {
        try directory.loadAndUpgradeRecord()
    }

    package func save(_ record: ClusterRecord) async throws(OperatorError) {
        try directory.save(record)
    }

    package func saveDeclaration(_ cluster: EtcdCluster) async throws(OperatorError) {
        try directory.keep(declaration: cluster)
    }

    package func removeDeclaration() async throws(OperatorError) -> Bool {
        try directory.forgetDeclaration()
    }

    package func status() async throws(OperatorError) -> ClusterStatus? {
        try directory.status()
    }

    package func saveStatus(_ status: ClusterStatus, creating: Bool) async throws(OperatorError) {
        if creating {
            try directory.save(status)
        } else {
            try directory.resave(status)
        }
    }

    package func saveBackupRequests(_ requests: [EtcdBackup]) async throws(OperatorError) {
        try directory.save(requests: requests)
    }

    package func saveKeptRequests(_ names: [String]?) async throws(OperatorError) {
        try directory.save(keptRequests: names)
    }

    package func appendEvent(_ event: Event) async throws(OperatorError) {
        try directory.append(event)
    }

    package func journal() async throws(OperatorError) -> [JournalEntry] {
        try directory.journal()
    }

    package func appendToJournal(_ entry: JournalEntry) async throws(OperatorError) {
        try directory.append(entry)
    }

    package func unfinishedSteps() async -> [JournalEntry] {
        directory.changesInProgress()
    }

    package func saveUnfinishedSteps(_ entries: [JournalEntry]) async {
        directory.save(inProgress: entries)
    }
}
