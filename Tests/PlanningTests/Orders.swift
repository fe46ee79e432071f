import ClusterAPI
import ClusterModel

/// A cluster of three in the state in which a test wants it.
enum Orders {
    static let name = ClusterName(name: "orders")
    static let now = Instant(
        monotonic: .seconds(1000),
        wall: Timestamp(seconds: 1_800_000_000)
    )

    static func record(_ activity: Activity, launched: Bool = true) -> ClusterRecord {
        var record = planned
        record.activity = activity
        for index in record.members.indices { record.members[index].launched = launched }
        return record
    }

    private static let planned = ClusterRecord(
        cluster: EtcdCluster(metadata: Metadata(name: "orders")),
        uid: "u1",
        token: "orders-u1",
        slots: (0..<3).map { slot($0) },
        source: "orders.yaml"
    )

    static func slot(_ number: Int, block: Int = 23_790) -> ClusterRecord.Slot {
        .init(address: "127.0.0.1", block: block, number: number)
    }

    /// Nothing but a spec.
    static func fresh() -> Observation {
        Observation(name: name, spec: ClusterSpec(), now: now)
    }

    /// A record, and members as `directory` and `running` say.
    static func cluster(
        _ record: ClusterRecord,
        directory: DirectoryState = .intact,
        running: Bool = true
    ) -> Observation {
        var seen = fresh()
        seen.record = .read(record)
        seen.members = record.members.map { member in
            var observed = MemberObservation(name: member.name, directory: directory)
            if running {
                observed.process = .running(processID: 7, since: .seconds(100))
                observed.probe = serving(record, member)
                observed.servingSince = .seconds(100)
            }
            return observed
        }
        if running {
            seen.memberList = MemberList(
                clusterID: record.clusterID,
                entries: record.members.filter { $0.id != nil }.map {
                    .init(
                        id: $0.id ?? "",
                        name: $0.name,
                        isLearner: !$0.isVoter,
                        peerURLs: [$0.slot.peerURL]
                    )
                }
            )
        }
        return seen
    }

    /// Three members that serve.
    static func healthy() -> Observation {
        cluster(record(.serving))
    }

    /// Three members that serve, with more data than their quota of 1000 bytes allows.
    static func full() -> Observation {
        var seen = healthy().with { $0.applied.spec.storage.quota = Quantity(bytes: 1000) }
        seen.spec.storage.quota = Quantity(bytes: 1000)
        for index in 0..<3 { seen = seen.with(index) { $0.probe.dbSize = 1100 } }
        seen.alarms = [Alarm(.noSpace, memberID: seen.known.members[1].id ?? "")]
        return seen
    }

    /// Three members that serve, and a fourth that is planned and not yet added.
    static func joining() -> Observation {
        voters(3, learner: true).with { record in
            record.update("orders-3") { member in
                member.id = nil
                member.launched = false
                member.hasLog = false
            }
        }.with(3) { member in
            member.process = .none
            member.probe = Probe(.exited)
            member.directory = .gone
        }
    }

    static func serving(_ record: ClusterRecord, _ member: ClusterRecord.Member) -> Probe {
        var probe = Probe(.serving)
        probe.clusterID = record.clusterID
        probe.memberID = member.id
        probe.leaderID = record.members[0].id
        probe.revision = 5
        probe.isLearner = !member.isVoter
        return probe
    }

    /// A serving cluster with this many voters, and optionally a learner.
    static func voters(_ count: Int, learner: Bool = false) -> Observation {
        var record = record(.serving)
        for number in 3..<max(3, count + (learner ? 1 : 0)) {
            record.allocateMember(in: slot(number))
        }
        while record.members.count > count + (learner ? 1 : 0) {
            record.update("orders-\(record.members.count - 1)") {
                $0.departure = MemberRemoval(.scaledDown, "", at: now.wall)
            }
            record.forget("orders-\(record.members.count - 1)")
        }
        for (index, member) in record.members.enumerated() where member.id == nil {
            record.update(member.name) { member in
                member.id = "f\(index)"
                member.launched = true
                member.hasLog = true
            }
        }
        for (index, member) in record.members.enumerated() {
            record.update(member.name) { $0.isVoter = index < count }
        }
        var seen = cluster(record)
        seen.spec.replicas = count
        return seen
    }
}

extension Observation {
    /// A copy with one member changed.
    func with(_ index: Int, _ change: (inout MemberObservation) -> Void) -> Observation {
        var copy = self
        change(&copy.members[index])
        return copy
    }

    /// A copy just after all voters returned the same data hash.
    var verified: Observation {
        var copy = self
        let answer = HashComparison.Answer(hash: 7, compactRevision: 1)
        let answers = Dictionary(uniqueKeysWithValues: known.voters.map { ($0.name, answer) })
        copy.comparisons = [HashComparison(at: now.monotonic, revision: 5, answers: answers)]
        return copy
    }

    /// A copy in which no file declares the cluster any more.
    var undeclared: Observation {
        var copy = self
        copy.missing = SpecMissing(lasting: .zero, sourceReadable: true, vanishedTogether: 1)
        return copy
    }

    /// A copy with a process that was killed long ago and has not exited.
    func stuck(_ index: Int) -> Observation {
        with(index) { member in
            member.isStopping = true
            member.killedAt = now.monotonic - .seconds(100)
        }
    }

    /// A copy with a process that has just exited.
    func ended(
        _ index: Int,
        _ cause: ExitCause = .signal(9),
        witnessed: Bool = true,
        served: Bool = true
    ) -> Observation {
        with(index) { member in
            member.process = .none
            member.probe = Probe(.exited)
            member.exits.record(
                .init(cause: cause, at: now.monotonic, witnessed: witnessed),
                served: served,
                ranFor: .seconds(100)
            )
        }
    }

    /// A copy with a running member that has failed its probes for this long.
    func hanging(_ index: Int, for duration: Duration, restarted: Bool = false) -> Observation {
        with(index) { member in
            member.probe = Probe(.unreachable, message: "no answer")
            member.servingSince = nil
            member.failingSince = now.monotonic - duration
            member.unservedSince = now.monotonic - duration
            member.failures = 9
            member.failedRestarts = restarted ? 1 : 0
        }
    }

    /// A copy with a member that has lost its data for good, and exited.
    func lost(_ index: Int, _ state: DirectoryState = .gone) -> Observation {
        ended(index).with(index) { ($0.directory, $0.whereabouts) = (state, .destroyed) }
    }

    var known: ClusterRecord {
        guard case .read(let record) = record else { fatalError("there is no record") }
        return record
    }

    var view: ClusterView { ClusterView(known, self) }

    /// A copy with the WALs read. Members that are not given end at index 1 of term 1.
    func withWALs(_ ends: [Int: (term: UInt64, index: UInt64)] = [:]) -> Observation {
        var copy = self
        for index in members.indices where members[index].directory == .intact {
            let end = ends[index] ?? (1, 1)
            copy.members[index].walEnd = WALEnd(term: end.term, index: end.index, commit: 1)
        }
        return copy
    }

    func with(record change: (inout ClusterRecord) -> Void) -> Observation {
        guard case .read(var record) = record else { return self }
        change(&record)
        var copy = self
        copy.record = .read(record)
        return copy
    }
}

/// The hashes that members returned this many seconds ago; 0 means no response.
func comparison(_ seconds: Int, _ hashes: [UInt32], compacted: [Int64] = [1, 1, 1])
    -> HashComparison
{
    var answers: [String: HashComparison.Answer] = [:]
    for (index, hash) in hashes.enumerated() where hash > 0 {
        answers["orders-\(index)"] = .init(hash: hash, compactRevision: compacted[index])
    }
    return HashComparison(
        at: Orders.now.monotonic - .seconds(seconds),
        revision: 5,
        answers: answers
    )
}
