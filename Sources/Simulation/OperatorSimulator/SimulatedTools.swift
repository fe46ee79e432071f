package import ClusterAPI
package import ClusterModel
package import Controller
package import DiskIO
import EtcdProto
package import ProcessesAndFiles
import Raft
package import SimulationKit
import Storage
import SwiftProtobuf

/// Simulates the offline data tools and the store of binaries.
package struct SimulatedTools: RecoveryTools, BinaryStore {
    private let disk: any Disk
    private let mistake: OperatorBug?
    private let willRestore: @Sendable (UInt64, [Command]) -> Void

    /// Takes the new cluster's ID and its snapshot, and returns its users.
    package typealias UserSource =
        @Sendable (UInt64, SimulatedSnapshot, SeedParameters) throws(OperatorError) -> AuthState?

    package var restoredUsers: UserSource = { _, _, _ in nil }

    /// The injected bug `SiteBug.keepsLeases`.
    var keepsLeases = false

    /// A fault injection hook, called after building one of several seeds.
    package var builtOneOfSeveral: @Sendable (SeedParameters) throws(OperatorError) -> Void = { _ in
    }

    /// - Parameter willRestore: Takes the new cluster's ID and the puts of its snapshot.
    package init(
        disk: any Disk,
        mistake: OperatorBug?,
        willRestore: @escaping @Sendable (UInt64, [Command]) -> Void
    ) {
        self.disk = disk
        self.mistake = mistake
        self.willRestore = willRestore
    }

    package var embeddedPath: String { "/bin/etcd-member" }

    package func version(of source: String) async throws(OperatorError) -> EtcdVersion {
        let isNew = source.hasSuffix(DeclaredSettings.refused) && mistake != .trustsPrograms
        return EtcdVersion(3, isNew ? 7 : 5, 33)
    }

    package func pin(_ source: String) throws(OperatorError) -> PinnedBinary {
        let name = source.split(separator: "/").last ?? ""
        return PinnedBinary(program: "\(name)-0/\(name)", sha256: source)
    }

    package func path(of pinned: PinnedBinary, from source: String) throws(OperatorError)
        -> String
    {
        "/state/bin/\(pinned.program)"
    }

    package func salvage(_ copy: SurvivorCopy) async throws(OperatorError)
        -> Recovery.SourceSnapshot
    {
        if copy.isDamaged { return try SimulatedDatabase.salvage(copy, on: disk) }
        do throws(WALError) {
            let commands = try commands(in: copy.data)
            let snapshot = SimulatedSnapshot(commands)
            let path = copy.folder + "/salvaged.db"
            do throws(DiskError) {
                try disk.replace(path, with: snapshot.bytes)
            } catch {
                throw WALError.disk(error)
            }
            return Recovery.SourceSnapshot(
                snapshot: path,
                hasHash: false,
                revision: snapshot.story.revision,
                bump: 0
            )
        } catch {
            throw OperatorError(.state, "salvage failed: \(error)")
        }
    }

    private func commands(in data: String) throws(WALError) -> [Command] {
        let contents = try WAL.read(on: disk, directory: Replica.folder(data))
        let kept =
            mistake == .dropsUndecided
            ? contents.entries.filter { $0.index <= contents.hardState.commit } : contents.entries
        return kept.map { Command($0.data) }
    }

    /// Reads a snapshot file, or a standby's directory.
    private func read(_ path: String) throws(OperatorError) -> SimulatedSnapshot {
        do throws(DiskError) {
            let isStaged = try disk.status(path)?.isDirectory == true
            return SimulatedSnapshot(reading: try disk.read(isStaged ? path + "/data.mdb" : path))
        } catch {
            throw OperatorError(.process, "cannot read the snapshot: \(error)")
        }
    }

    /// A member's data directory is reported as having no traits.
    package func traits(of path: String) async throws(OperatorError) -> DatabaseTraits {
        guard !path.hasSuffix("/data") else { return DatabaseTraits() }
        let story = try read(path).story
        let auth = story.auth
        var traits = DatabaseTraits(isAuthEnabled: auth.isEnabled)
        let own = auth.users.filter { $0.value.roles.contains(UserObservation.rolePrefix + $0.key) }
        traits.managedUsers = own.keys.sorted()
        traits.accounts = auth.userNames
        traits.leases = Int64(story.leases.count)
        return traits
    }

    /// A simulated database holds the entries that the WAL shows as committed.
    package func tail(
        of data: String,
        export: (after: Int64, path: String)?
    ) async throws(OperatorError) -> DatabaseEnd {
        do {
            let contents = try WAL.read(on: disk, directory: Replica.folder(data))
            var story = Replica.AppliedState()
            var delta = Delta()
            delta.first = (export?.after ?? 0) + 1
            for entry in contents.entries where entry.index <= contents.hardState.commit {
                let command = Command(entry.data)
                story.apply(command)
                if case .begin = command {
                    delta.first = max(delta.first, story.revision + 1)
                    delta.events = []
                }
                guard story.revision >= delta.first,
                    let event = EtcdProto.Event(command, at: story.revision)
                else { continue }
                delta.events.append(event)
            }
            delta.last = story.revision
            if let export {
                let bytes: [UInt8] = try delta.serializedBytes()
                try disk.replace(export.path, with: bytes)
            }
            return DatabaseEnd(
                revision: story.revision,
                authRevision: story.auth.revision,
                appliedIndex: contents.hardState.commit.rawValue
            )
        } catch {
            throw OperatorError(.process, "cannot read the database: \(error)")
        }
    }

    package func stage(
        _ directory: String,
        snapshot: String?,
        segment: String?,
        log: String
    ) async throws(OperatorError) -> Int64 {
        var data = try read(snapshot ?? directory)
        do throws(DiskError) {
            if let segment { data = data.applying(try disk.read(segment)) }
            if snapshot != nil { try disk.createDirectory(directory) }
            if snapshot ?? segment != nil {
                try disk.replace(directory + "/data.mdb", with: data.bytes)
            }
        } catch {
            throw OperatorError(.process, "cannot stage the data: \(error)")
        }
        return data.story.revision
    }

    package func restore(_ first: SeedParameters) async throws(OperatorError) {
        try build(first)
        for (name, data) in first.copies.sorted(by: { $0.key < $1.key }) {
            var copy = first
            (copy.name, copy.data, copy.peerURL) = (name, data, first.cluster[name] ?? "")
            try build(copy)
        }
    }

    private func build(_ member: SeedParameters) throws(OperatorError) {
        let cluster = member.cluster.sorted { $0.key < $1.key }
        let identity = ExpectedIdentity(peerURLs: cluster.map(\.value), token: member.token)
        let ids = identity.memberIDs.compactMap(\.number)
        guard let id = zip(ids, cluster).first(where: { $1.key == member.name })?.0,
            let clusterID = UInt64(identity.clusterID, radix: 16)
        else { fatalError("the member or cluster ID is not hexadecimal") }
        let saved = try read(member.snapshot)
        var puts = saved.commands.filter(\.isData)
        if let users = try restoredUsers(clusterID, saved, member) { puts.append(.auth(users)) }
        if member.salvaged.revokesLeases == true, !keepsLeases, !saved.story.leases.isEmpty {
            puts.append(.revokeLeases)
        }
        if mistake == .bringsLess { puts = puts.dropLast() }
        let written = mistake == .losesLastWrite ? puts.dropLast() : puts[...]
        let bump = mistake == .reusesRevisions ? 0 : member.salvaged.bump
        let founders: [Command] = zip(ids, cluster).flatMap { id, peer in
            [.add(id, url: peer.value, isLearner: false), .name(id, peer.key)]
        }
        let commands = founders + written + [.begin(revision: member.salvaged.revision + bump)]
        willRestore(clusterID, puts)
        do throws(WALError) {
            try Replica.create(
                member.data,
                id: id,
                clusterID: clusterID,
                commands,
                on: disk
            )
        } catch {
            throw OperatorError(.process, "restore failed: \(error)")
        }
        if cluster.count > 1 { try builtOneOfSeveral(member) }
    }
}
