package import ClusterAPI
package import Controller
package import DiskIO
package import Machine
package import Planning
import Raft
package import SimulationKit
import Storage

/// The programs that work on data at rest, and where programs come from.
package struct SimulatedTools: RecoveryTools, ProgramStore {
    private let disk: any Disk
    private let mistake: OperatorMistake?
    private let willRestore: @Sendable (UInt64, [Command]) -> Void

    /// - Parameter willRestore: Takes the new cluster's ID and the puts of its snapshot.
    package init(
        disk: any Disk,
        mistake: OperatorMistake?,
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

    package func salvage(_ copy: SurvivorCopy) async throws(OperatorError) -> Recovery.Salvaged {
        do throws(WALError) {
            let commands = try commands(in: copy.data)
            let snapshot = SimulatedSnapshot(commands)
            let path = copy.folder + "/salvaged.db"
            do throws(DiskError) {
                try disk.replace(path, with: snapshot.bytes)
            } catch {
                throw WALError.disk(error)
            }
            return Recovery.Salvaged(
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

    package func restore(_ member: FirstMember) async throws(OperatorError) {
        let identity = ExpectedIdentity(peerURLs: [member.peerURL], token: member.token)
        guard let id = identity.memberIDs[0].number,
            let clusterID = UInt64(identity.clusterID, radix: 16)
        else { fatalError("the member or cluster ID is not hexadecimal") }
        let saved: [UInt8]
        do throws(DiskError) {
            saved = try disk.read(member.snapshot)
        } catch {
            throw OperatorError(.process, "restore failed: \(error)")
        }
        var puts = SimulatedSnapshot(reading: saved).commands.filter { command in
            if case .put = command { true } else { false }
        }
        if mistake == .bringsLess { puts = puts.dropLast() }
        let written = mistake == .losesLastWrite ? puts.dropLast() : puts[...]
        let bump = mistake == .reusesRevisions ? 0 : member.salvaged.bump
        let commands: [Command] =
            [.add(id, url: member.peerURL, isLearner: false), .name(id, member.name)] + written
            + [.begin(revision: member.salvaged.revision + bump)]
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
    }
}
