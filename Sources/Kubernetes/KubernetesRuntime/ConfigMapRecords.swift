import Adapters
package import ClusterAPI
package import ClusterModel
package import Controller
package import KubernetesAPI
import KubernetesModel
package import Logging
import Synchronization

/// Stores a cluster's record in the ConfigMap `<cluster>-record`, which has no owner and so
/// outlives the EtcdCluster, unless the data is ephemeral.
///
/// Loading raises the ConfigMap's epoch, and every write is a compare-and-swap, so an earlier
/// operator cannot overwrite a later one's record. Only the cluster's worker may load and save.
package final class ConfigMapRecords: Records {
    private struct Contents {
        var record: ClusterRecord
        var epoch: UInt64
        var nodes: [String: String]
        var revisions: RecordRevisions
        var resourceVersion = ""
        var volumes: [String: RecordedVolume] = [:]
    }

    private struct State {
        /// The contents that this operator last wrote; nil until it has an epoch.
        var contents: Contents?
        var checkedAt = Duration.zero
        var superseded: OperatorError?
        /// The values that the first save stores beside the record.
        var firstEpoch: UInt64 = 1
        var firstNodes: [String: String] = [:]
        var firstRevisions = RecordRevisions()
        var rollback: String?
        var declared = ClusterSpec()
        /// The node on which each member's or seed's Pod was last observed.
        var podNodes: [String: String] = [:]
        /// Each member's or seed's volume, as this operator last read it.
        var volumes: [String: RecordedVolume] = [:]
    }

    private static let checkInterval = Duration.seconds(30)
    private static let writeAttempts = 3

    package let name: ClusterName
    let publisher: StatusPublisher
    private let owner: Object
    private let api: any APIServer
    private let journalStore: JournalStore
    private let clocks: Clocks
    private let logger: Logger
    private let onRollback: @Sendable () -> Void
    private let state = Mutex(State())

    /// - Parameters:
    ///   - resource: The EtcdCluster, as the API server returned it.
    ///   - onRollback: Replaces the worker, which would never load the record again.
    package init(
        resource: Object,
        api: any APIServer,
        clocks: Clocks,
        logger: Logger,
        onRollback: @escaping @Sendable () -> Void = {}
    ) {
        self.onRollback = onRollback
        name = resource.clusterName
        owner = resource.asOwner
        publisher = StatusPublisher(resource: resource, api: api, clocks: clocks, logger: logger)
        journalStore = JournalStore(resource: resource, api: api)
        self.api = api
        self.clocks = clocks
        self.logger = logger
    }

    package var location: String { "configmap \(name)-record" }

    /// This operator's epoch, higher than that of every earlier operator; zero until the record is
    /// loaded or created.
    package var epoch: UInt64 { contents?.epoch ?? 0 }

    /// Nil until the record is loaded or created.
    package var revisions: RecordRevisions? { contents?.revisions }

    /// Nil until the record is loaded or created.
    var loaded: ClusterRecord? { contents?.record }

    /// The node on which each member was last started. Until a seed starts, the node of its Pod.
    package var nodes: [String: String] { contents?.nodes ?? [:] }

    /// Another operator has taken the record over, and this one can never write it again.
    package var isSuperseded: Bool { state.withLock { $0.superseded != nil } }

    private var contents: Contents? { state.withLock { $0.contents } }

    // MARK: - Record

    package func load() async throws(OperatorError) -> ClusterRecord? {
        if let contents { return contents.record }
        guard let stored = try await read() else { return nil }
        if let why = stored["data", "rolledBack"].stringValue { throw rollbackError(why) }
        var claimed = try decode(stored)
        claimed.epoch += 1
        claimed.revisions.skip(to: clocks.wallNow())
        try await claim(claimed)
        return claimed.record
    }

    package func save(_ record: ClusterRecord) async throws(OperatorError) {
        guard var changed = contents else {
            let known = state.withLock { $0 }
            let first = Contents(
                record: record,
                epoch: known.firstEpoch,
                nodes: known.firstNodes,
                revisions: known.firstRevisions
            )
            return try await claim(first)
        }
        // A seed counts as launched before its first start, and could not be fenced without a node.
        let observed = state.withLock { $0.podNodes }
        for member in record.members where member.launched && changed.nodes[member.name] == nil {
            // A member that was launched earlier may have run on another node than its Pod's.
            if changed.record.member(member.name)?.launched == true { continue }
            changed.nodes[member.name] = observed[member.name]
        }
        changed.record = record
        try await replace(with: changed)
    }

    /// The save that marks the member as launched stores this node. Nothing is written here, so
    /// background steps may call it.
    func notePod(of member: String, on node: String) {
        state.withLock { $0.podNodes[member] = node }
    }

    func forgetPods(allBut names: Set<String>) {
        state.withLock { state in
            state.podNodes = state.podNodes.filter { names.contains($0.key) }
            state.volumes = state.volumes.filter { names.contains($0.key) }
        }
    }

    package func volume(of member: String) -> RecordedVolume? {
        state.withLock { $0.volumes[member] ?? $0.contents?.volumes[member] }
    }

    /// The next write stores it, or `checkIfDue` if the member has been launched.
    func note(_ volume: RecordedVolume, of member: String) {
        state.withLock { $0.volumes[member] = volume }
    }

    /// Replaces `nodes`, and returns once that is durable.
    package func saveNodes(_ nodes: [String: String]) async throws(OperatorError) {
        guard var changed = contents else {
            throw OperatorError(.state, "the cluster has no record yet", at: location)
        }
        changed.nodes = nodes
        try await replace(with: changed)
    }

    /// Repairs a deleted or edited ConfigMap while the record is still in memory. An idle cluster
    /// may not save its record for months. Also saves the volumes that have changed.
    func checkIfDue() async throws(OperatorError) {
        let now = clocks.monotonicNow()
        let current = state.withLock { $0 }
        guard let known = current.contents else { return }
        let hasNewVolume = known.record.members.contains { member in
            member.launched && volume(of: member.name) != known.volumes[member.name]
        }
        if hasNewVolume { return try await replace(with: known) }
        guard now - current.checkedAt >= Self.checkInterval else { return }
        state.withLock { $0.checkedAt = now }
        let stored = try await read()
        if stored?.resourceVersion != known.resourceVersion { try await replace(with: known) }
    }

    /// Claims an epoch. Never retried: after a lost response, the same epoch in the ConfigMap could
    /// be another operator's. The next `load` raises it again.
    private func claim(_ claimed: Contents) async throws(OperatorError) {
        try await requesting { try await write(claimed) }
    }

    private func replace(with changed: Contents) async throws(OperatorError) {
        if let error = state.withLock({ $0.superseded }) { throw error }
        var next = changed
        var attempts = 0
        while true {
            do throws(APIError) {
                return try await write(next)
            } catch {
                attempts += 1
                let isUnclear = error.status == 0 || error.status >= 500
                let mayRetry = isUnclear || error.isConflict || error.isNotFound
                guard mayRetry, attempts < Self.writeAttempts else {
                    throw OperatorError(.state, error.description)
                }
            }
            next.resourceVersion = try await versionToReplace()
        }
    }

    /// Empty if the ConfigMap was deleted. Throws if it has another epoch.
    private func versionToReplace() async throws(OperatorError) -> String {
        guard let stored = try await read() else {
            logger.warning("the record's ConfigMap was deleted; recreating it")
            return ""
        }
        let found = stored["data", "epoch"].stringValue ?? "none"
        if found == String(epoch) { return stored.resourceVersion }
        let error = OperatorError(
            .locked,
            "the record has epoch \(found) instead of \(epoch), so this operator no longer manages "
                + "the cluster",
            at: location,
            remedy: "make sure that only one installation watches the namespace, and restart it"
        )
        state.withLock { $0.superseded = error }
        await publisher.warn(.stepFailed, error.description)
        throw error
    }

    private func read() async throws(OperatorError) -> Object? {
        try await api.read(.configMaps, objectName, in: name.namespace)
    }

    /// Creates the ConfigMap if `new` has no resource version.
    private func write(_ new: Contents) async throws(APIError) {
        var object = Object.configMap(objectName, of: name)
        object["metadata", "labels", MetadataKey.uid] = .string(new.record.uid)
        CommonMetadata.keeping(new.record.accepted.spec).apply(to: &object)
        if new.record.isEphemeral { object["metadata", "ownerReferences"] = [owner] }
        let text = String(decoding: StateFile.encode(new.record), as: UTF8.self)
        object["data", "cluster.json"] = .string(text)
        object["data", "epoch"] = .string(String(new.epoch))
        object["data", "nodes"] = .string(Object.strings(new.nodes).json)
        if let rollback { object["data", "rolledBack"] = .string(rollback) }
        var written = new
        written.volumes = [:]
        for name in new.record.members.map(\.name) {
            written.volumes[name] = volume(of: name) ?? new.volumes[name]
        }
        if !written.volumes.isEmpty {
            let volumes = Object.map(written.volumes.mapValues(\.stored))
            object["data", "volumes"] = .string(volumes.json)
        }
        written.revisions.advance(at: clocks.wallNow())
        object["data", "revisions"] = .string(written.revisions.text)
        if new.resourceVersion.isEmpty {
            written.resourceVersion = try await api.create(.configMaps, object).resourceVersion
        } else {
            object["metadata", "resourceVersion"] = .string(new.resourceVersion)
            written.resourceVersion = try await api.update(.configMaps, object).resourceVersion
        }
        state.withLock { $0.contents = written }
    }

    private var objectName: String { "\(name.name)-record" }

    private func decode(_ stored: Object) throws(OperatorError) -> Contents {
        let data = stored["data"].stringFields
        guard let text = data["cluster.json"], let epoch = UInt64(data["epoch"] ?? ""),
            epoch < UInt64.max, let nodes = try? Object(json: Array((data["nodes"] ?? "").utf8))
        else { throw unusable("cluster.json, epoch or nodes is missing or invalid") }
        guard let revisions = RecordRevisions(text: data["revisions"] ?? "0") else {
            throw unusable("revisions is invalid")
        }
        guard let volumes = try? Object(json: Array((data["volumes"] ?? "{}").utf8)) else {
            throw unusable("volumes is invalid")
        }
        let record: ClusterRecord
        do throws(StateFile.Unusable) {
            record = try StateFile.decode(ClusterRecord.self, from: Array(text.utf8))
        } catch {
            guard error.isTooNew else { throw unusable(error.reason) }
            let what = "cannot load the cluster record: \(error.reason)"
            throw OperatorError(.state, what, at: location, remedy: "upgrade the operator")
        }
        if record.cluster.name == name.name, record.cluster.namespace != name.namespace {
            throw OperatorError(
                .state,
                "this cluster was copied from namespace \(record.cluster.namespace), and its "
                    + "members' names and certificates cannot move",
                at: location,
                remedy: "restore it into that namespace; or delete the copied objects, and clone "
                    + "the cluster with spec.restore.from.cluster: \(record.cluster)"
            )
        }
        guard record.cluster == name else { throw unusable("it belongs to \(record.cluster)") }
        if let flaw = record.flaw { throw unusable(flaw) }
        return Contents(
            record: record,
            epoch: epoch,
            nodes: nodes.stringFields,
            revisions: revisions,
            resourceVersion: stored.resourceVersion,
            volumes: volumes.fields.mapValues { RecordedVolume(stored: $0) }
        )
    }

    private func unusable(_ reason: String) -> OperatorError {
        OperatorError(
            .state,
            "cannot load the cluster record: \(reason)",
            at: location,
            remedy: "restore the ConfigMap, or rename the cluster if the ConfigMap is not its own"
        )
    }

    /// The EtcdCluster is the declaration, so there is nothing to store or remove.
    package func saveDeclaration(_ cluster: EtcdCluster) async throws(OperatorError) {}

    package func removeDeclaration() async throws(OperatorError) -> Bool { false }

    // MARK: - Lost and rolled-back records

    /// Sets the values that the first save stores beside a rebuilt record.
    func prepareRebuild(epoch: UInt64, revision: UInt64, nodes: [String: String]) {
        state.withLock { state in
            state.firstEpoch = epoch
            state.firstRevisions = RecordRevisions(latest: revision)
            state.firstNodes = nodes
        }
    }

    /// The evidence that the record is older than the cluster; nil if there is none.
    var rollback: String? { state.withLock { $0.rollback } }

    /// Sets `rollback` if `witness`, an agent or a PVC, has seen a revision that the record never
    /// had.
    func check(revision: UInt64?, of witness: String) {
        guard let revision, let revisions, !revisions.includes(revision) else { return }
        let evidence = "it lacks revision \(revision), which \(witness) has seen"
        state.withLock { $0.rollback = $0.rollback ?? evidence }
    }

    /// Marks the ConfigMap so that no operator loads it again, and always throws. Without the mark,
    /// restarts would raise its epoch past the agents' and hide the rollback.
    package func refuseRollback(because evidence: String) async throws(OperatorError) {
        state.withLock { $0.rollback = evidence }
        if let contents { try await replace(with: contents) }
        let error = rollbackError(evidence)
        state.withLock { $0.superseded = error }
        onRollback()
        throw error
    }

    func rollbackError(_ evidence: String) -> OperatorError {
        OperatorError(
            .state,
            "the cluster record was rolled back to an older version: \(evidence)",
            at: location,
            remedy: "delete the ConfigMap, so that it is rebuilt from the members' copies"
        )
    }

    // MARK: - Status, events and journal

    package func status() async throws(OperatorError) -> ClusterStatus? { publisher.latest }

    /// The status subresource never creates an object, whatever `creating` says.
    package func saveStatus(_ status: ClusterStatus, creating: Bool) async throws(OperatorError) {
        try await publisher.publish(status)
    }

    package func saveBackupRequests(_ requests: [EtcdBackup]) async throws(OperatorError) {
        for request in requests {
            try await request.publishWithConditions(to: api, at: clocks.wallNow())
        }
    }

    /// Each observation of the work Pod sends it `ClusterContext.keptRequests` instead.
    package func saveKeptRequests(_ names: [String]?) async throws(OperatorError) {}

    package func appendEvent(_ event: Event) async throws(OperatorError) {
        await publisher.publish(event)
    }

    package func journal() async throws(OperatorError) -> [JournalEntry] {
        try await journalStore.load().entries
    }

    package func appendToJournal(_ entry: JournalEntry) async throws(OperatorError) {
        var journal = try await journalStore.load()
        journal.entries.append(entry)
        try await journalStore.save(journal, common)
    }

    func updateJournalMetadata() async throws(OperatorError) {
        try await journalStore.updateMetadata(to: common)
    }

    private var common: CommonMetadata {
        CommonMetadata(contents?.record.accepted.spec ?? state.withLock { $0.declared })
    }

    /// Until there is a record, the journal takes its labels and annotations from this spec.
    func declare(_ spec: ClusterSpec) { state.withLock { $0.declared = spec } }

    package func unfinishedSteps() async -> [JournalEntry] {
        // The next append reports a journal that cannot be read.
        let journal = try? await journalStore.load()
        return journal?.unfinished ?? []
    }

    package func saveUnfinishedSteps(_ entries: [JournalEntry]) async {
        await logger.warnOnFailure("cannot save the unfinished steps") {
            var journal = try await journalStore.load()
            journal.unfinished = entries
            try await journalStore.save(journal, common)
        }
    }
}
