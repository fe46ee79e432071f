import ClusterAPI
import DiskIO
import Planning
import Storage
import StorageDoubles

/// What there is of the cluster, in truth and as the operator tells it.
extension OperatorWorld {
    /// Voters of the record whose logs can be read by somebody who sees the whole disk.
    var intactVoters: Int { intact.count }

    /// Those of them that do not leave. Who leaves may have lost its vote already, whatever those
    /// know who have just started.
    var intactStayingVoters: Int { intact.count { $0.departure == nil } }

    private var intact: [ClusterRecord.Member] {
        record?.members.filter { member in
            let folder = Replica.folder("\(membersFolder)/\(member.name)/data")
            return member.isVoter && (try? WAL.read(on: disk, directory: folder)) != nil
        } ?? []
    }

    /// The voters are those of the record: nobody else has changed them since.
    var isAsRecorded: Bool {
        let own = processes.filter { $0.parent > 0 }.compactMap(\.replica)
        guard let record, let newest = own.max(by: { $0.commit < $1.commit }) else { return false }
        // Whoever starts again may not know yet that somebody was removed.
        let voters = newest.roster.voters.filter { voter in
            !removedByHand.contains(voter.id) && !visitors.contains { $0.id == voter.id }
        }
        .map { EtcdMemberID($0.id) }
        return Set(voters) == Set(record.members.filter(\.isVoter).compactMap(\.id))
    }

    /// Nothing says any more that there is a cluster.
    var hasNoRecord: Bool {
        let names = (try? disk.list(root)) ?? []
        let members = (try? disk.list(membersFolder)) ?? []
        return !names.contains { $0.hasPrefix("cluster.json") }
            && members.allSatisfy { $0.hasPrefix(".") || "\(membersFolder)/\($0)" == trash }
    }

    /// The directories of members that are not in the trash.
    var memberFolders: [String] {
        ((try? disk.list(membersFolder)) ?? []).filter { $0 != "trash" && $0 != ".sentinel" }
            .sorted().map { "\(membersFolder)/\($0)" }.filter(exists)
    }

    /// No copy of the record names the member of some directory.
    var hasUnknownMember: Bool {
        let copies = memberFolders.compactMap { try? disk.read($0 + "/record.json") }
        return memberFolders.contains { folder in
            let name = folder.dropFirst(membersFolder.count + 1).drop { $0 == "." }
            return !copies.contains { $0.contains(Array("\"\(name)\"".utf8)) }
        }
    }

    /// As somebody finds it who sees the whole disk.
    func exists(_ path: String) -> Bool { (try? disk.status(path)) ?? nil != nil }

    /// Members of the operator's that run on a database that was deleted.
    var withoutDatabase: [SimulatedProcess] {
        processes.filter {
            $0.parent > 0 && $0.replica != nil && !exists($0.data + SimulatedProcess.database)
        }
    }

    var rottenCount: Int {
        let names = (try? disk.list(membersFolder)) ?? []
        return names.count { name in
            let mark = "\(membersFolder)/\(name)/data/member/rot"
            return (try? disk.status(mark)) ?? nil != nil
        }
    }

    /// The cluster's files are gone, and what there was is over.
    func forgetCluster() {
        if !launches.isEmpty { dismissGuests() }
        alarms = []
        sizes = [:]
        removedByOthers = 0
        removedByHand = []
        launches = [:]
        checker.forgetsCluster()
    }
}
