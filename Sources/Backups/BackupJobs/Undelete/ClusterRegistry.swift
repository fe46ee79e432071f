import Adapters
import Backup
import ClusterAPI
import ClusterModel
package import Controller
import DiskIO
import EtcdProto
import FoundationEssentials
package import ProcessesAndFiles

/// The Kubernetes objects in a cluster and its backups.
package final class ClusterRegistry: RegistrySource {
    /// The point of the last comparison.
    package private(set) var past: RestorePlan?
    /// Writes to the member that was compared.
    package private(set) var keys: PrefixRestore?

    private let cluster: ClusterDirectory
    private let record: ClusterRecord
    private let folder: String
    private let tell: (String) -> Void
    private var log: KeyLog?
    private var connection: (members: any JobMembers, client: any JobClient)?

    /// - Parameter folder: A directory for temporary files.
    package init(of cluster: ClusterDirectory, in folder: String, tell: @escaping (String) -> Void)
        throws(OperatorError)
    {
        (self.cluster, self.folder, self.tell) = (cluster, folder, tell)
        record = try cluster.bootstrappedRecord()
    }

    /// A later read chooses a member again.
    package func disconnect() async {
        await connection?.client.close()
        await connection?.members.close()
        connection = nil
    }

    /// Resolves the kind and name that a user typed.
    package func key(kind: String, name: String) async throws -> RegistryKey {
        let isBuiltIn = ResourceNames.builtIn(kind) != nil
        let names = isBuiltIn ? ResourceNames() : try await ResourceNames(in: self)
        let resources = names.resources(named: kind)
        guard resources.count == 1 else {
            throw OperatorError(
                .usage,
                "several resources are named \(kind)",
                remedy: "use one of \(resources.joined(separator: ", "))"
            )
        }
        guard let key = RegistryKey(resource: resources[0], name: name) else {
            throw OperatorError(.usage, "expected NAME or NAMESPACE/NAME, found \"\(name)\"")
        }
        return key
    }

    package var nowSeconds: Int64 { host.clocks.wallNow().seconds }

    package var logExtent: String { log?.extent ?? "the delta log is not read" }

    package func readLog(sinceSeconds: Int64?, _ visit: (RegistryLogEntry) -> Bool) throws {
        struct Done: Error {}
        if log == nil {
            tell("listing the delta log")
            log = try KeyLog(of: cluster.name, record.accepted.spec.backup, cluster)
        }
        let since = sinceSeconds.map { Timestamp(seconds: $0) }
        do {
            // All keys, so that a deletion under another prefix can be suggested.
            try log?.read(KeySpan(prefix: []), since: since, tell: tell) { entry in
                switch entry {
                case .note(let text): guard visit(.gap(text)) else { throw Done() }
                case .changes(let changes):
                    for change in changes where !visit(.change(RegistryChange(change))) {
                        throw Done()
                    }
                }
            }
        } catch is Done {
            return
        }
    }

    package func compare(with point: String, _ visit: (RegistryDifference) -> Void) async throws {
        // The member may stop during this long step.
        await disconnect()
        let past = try RestorePlan(
            at: PointInTime(point),
            of: cluster.name,
            record.accepted.spec.backup,
            uid: record.uid,
            cluster
        )
        let work = folder + "/work"
        try host.disk.createDirectory(work)
        let keys = try await PrefixRestore(
            of: cluster,
            to: .past(past),
            spans: [KeySpan(prefix: Array(RegistryKey.prefix.utf8))],
            guarded: [],
            in: work,
            tell: tell
        )
        try host.disk.removeAll(work)
        (self.past, self.keys) = (past, keys)
        var reader = keys.reader()
        while let change = try reader.next() {
            guard let key = RegistryKey(path: String(decoding: change.key, as: UTF8.self)) else {
                continue
            }
            let line = reader.lastLine
            let difference = RegistryDifference(
                key,
                past: change.after.map { [UInt8]($0) },
                present: change.before.map { [UInt8]($0) },
                modRevision: change.modRevision ?? 0,
                isNewKey: change.recreated == true,
                isLeased: change.isLeased
            ) { () throws(OperatorError) in [UInt8](try keys.change(on: line).after ?? Data()) }
            visit(difference)
        }
    }

    package func comparedPosition() throws(OperatorError) -> RegistryChange.Position {
        guard let point = past?.point, let time = try past?.observationTime() else {
            fatalError("nothing was compared")
        }
        return RegistryChange.Position(
            timeline: "\(point.timeline)",
            revision: point.revision,
            seconds: time.seconds
        )
    }

    package func liveValue(of key: RegistryKey) async throws -> [UInt8]? {
        try await pair(at: key.path).map { [UInt8]($0.value) }
    }

    func pair(at path: String) async throws(OperatorError) -> KeyValue? {
        var request = RangeRequest()
        request.key = Data(path.utf8)
        return try await range(request).kvs.first
    }

    package func scan(_ resource: String, _ visit: (RegistryKey, [UInt8]) -> Bool) async throws {
        let span = KeySpan(prefix: Array(RegistryKey.directory(of: resource).utf8))
        var request = RangeRequest()
        (request.key, request.rangeEnd) = (Data(span.start), Data(span.rangeEnd))
        // Most scans end at the first value.
        request.limit = 1
        while true {
            let page = try await range(request)
            for pair in page.kvs {
                let key = RegistryKey(path: String(decoding: pair.key, as: UTF8.self))
                if let key, !visit(key, [UInt8](pair.value)) { return }
            }
            guard page.more, let last = page.kvs.last else { return }
            // A value may have over 1 MiB, but etcd counts the whole range for each page.
            let isSmall = page.kvs.reduce(0) { $0 + $1.value.count } < 2 << 20
            (request.key, request.limit) = (
                last.key + [0], isSmall ? min(request.limit * 2, 128) : 16
            )
        }
    }

    private func range(_ request: RangeRequest) async throws(OperatorError) -> RangeResponse {
        let client = try await client()
        do throws(MemberError) {
            return try await client.range(request)
        } catch {
            let key = String(decoding: request.key, as: UTF8.self)
            throw OperatorError(.member, "cannot read \(key): \(error)", remedy: "try again")
        }
    }

    private func client() async throws(OperatorError) -> any JobClient {
        if let connection { return connection.client }
        let members = host.members(cluster)
        let client = members.connect(to: try await BackupSource.choose(of: record, members).url)
        connection = (members, client)
        return client
    }
}

extension RegistryChange {
    fileprivate init(_ change: KeyLog.Change) {
        self.init(
            change.change,
            String(decoding: change.key, as: UTF8.self),
            value: [UInt8](change.value ?? Data()),
            isLeased: change.isLeased,
            at: Position(
                timeline: change.timeline,
                revision: change.revision,
                seconds: change.time.seconds
            )
        )
    }
}

extension PrefixRestore {
    /// Writes the objects' past values, unless they have changed since the comparison.
    ///
    /// - Parameter progress: Called after each transaction.
    package func apply(_ objects: [RegistryDifference], progress: (Outcome) -> Void) async throws
        -> Outcome
    {
        var rest = objects[...]
        return try await apply(progress: progress) { () throws(OperatorError) in
            guard let object = rest.popFirst() else { return nil }
            return Change(
                change: object.modRevision == 0 ? "+" : "~",
                key: Data(object.key.path.utf8),
                before: nil,
                after: Data(try object.pastValue()),
                recreated: nil,
                modRevision: object.modRevision,
                lease: nil
            )
        }
    }
}
