import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Foundation
import MachineOperator
import ProcessesAndFiles
import StorageDoubles
import TestKit
import Testing

/// The conditions that block adopting a cluster, and the record that an adoption saves.
@Suite struct AdoptionStepTests {
    private static let endpoint = "http://127.0.0.1:2379"

    /// Returns the saved record, or the adoption's error. `FakePrograms` are all etcd 3.5.1.
    private func adopt(
        version: String = "3.5.33",
        hasUsers: Bool = false,
        objection: @escaping @Sendable (String) -> String? = { _ in nil },
        change: (inout MemberList) -> Void = { _ in }
    ) async throws -> Result<ClusterRecord, OperatorError> {
        var list = MemberList(
            clusterID: "c1",
            entries: (0..<2).map { number in
                .init(
                    id: "e\(number)",
                    name: "orders-\(number + 6)",
                    isLearner: false,
                    peerURLs: ["http://127.0.0.1:\(2380 + 100 * number)"],
                    clientURLs: ["http://127.0.0.1:\(2379 + 100 * number)"]
                )
            }
        )
        change(&list)
        let members = ScriptedMembers(list)
        members.change { state in
            state.look = { url, list in
                var probe = Probe(.serving)
                probe.memberID = list.entries.first { $0.clientURLs == [url] }?.id
                probe.version = version
                probe.hasUsers = hasUsers
                return MemberProbeResult(probe: probe)
            }
        }
        let disk = MemoryDisk()
        let directory = try StateDirectory(creating: "/state", on: disk).cluster(Sample.name)
        let executor = Executor(
            on: directory,
            runtime: FakeMembers(disk: disk, withLog: []),
            members: members,
            objection: objection
        )
        var record: ClusterRecord?
        let cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        do throws(OperatorError) {
            let step = Step.adopt(from: Self.endpoint)
            _ = try await executor.run(step, &record, cluster, source: "a.yaml")
        } catch {
            #expect(try directory.record() == nil)
            return .failure(error)
        }
        let known = try #require(record)
        #expect(try directory.record() == known)
        #expect(members.asked.isEmpty, "nothing of theirs is changed")
        return .success(known)
    }

    @Test func `adoption records the existing members and reserves ports for managed ones`()
        async throws
    {
        let record = try await adopt().get()
        #expect(
            record.activity.hasBootstrapped && record.clusterID == "c1"
                && record.activity.isAdopting
        )
        #expect(record.members.map(\.id) == ["e0", "e1"])
        #expect(record.members.map(\.clientURL) == [Self.endpoint, "http://127.0.0.1:2479"])
        #expect(record.flaw == nil)
        // Managed members do not reuse the names of adopted ones.
        #expect(record.nextOrdinal == 8)
        #expect(record.slots.allSatisfy { $0.block == 23_790 })
    }

    @Test(arguments: [("3.5.1", "3.5"), ("3.6.14", "3.6"), ("3.7.1", "3.7")])
    func `an adopted cluster keeps its version`(version: String, line: String) async throws {
        let record = try await adopt(version: version).get()
        #expect(record.applied.spec.engine == .embedded(compatibility: line))
    }

    @Test func `a cluster that cannot be adopted is left unchanged, and the error says why`()
        async throws
    {
        func refusal(_ result: Result<ClusterRecord, OperatorError>) -> String {
            if case .failure(let error) = result { "\(error)" } else { "it was taken over" }
        }
        let tls = try await adopt(change: { $0.entries[1].clientURLs = ["https://127.0.0.1:2479"] })
        #expect(refusal(tls).contains("member orders-7 uses TLS"))
        let joining = try await adopt(change: { $0.entries[0].isLearner = true })
        #expect(refusal(joining).contains("while member orders-6 is joining"))
        let watched = try await adopt(objection: { $0.contains("2479") ? "kubelet would" : nil })
        #expect(refusal(watched).contains("cannot adopt the cluster: kubelet would"))
        let old = try await adopt(version: "3.4.23")
        #expect(refusal(old).contains("embedded engine requires etcd 3.5 or later"))
        let silent = try await adopt(change: {
            $0.entries[1].clientURLs = ["http://127.0.0.1:2479", "x"]
        })
        #expect(refusal(silent).contains("while member orders-7 is unhealthy"))
    }

    @Test func `the operator can adopt an existing cluster that has authentication enabled`()
        async throws
    {
        let record = try await adopt(hasUsers: true).get()
        #expect(record.activity.isAdopting)
    }

    @Test func `the pre-adoption check objects if no local process listens on a member's port`()
        async throws
    {
        let listener = try Listener()
        let url = "http://127.0.0.1:\(listener.port)"
        // This test may itself run in a service.
        let objection = SupervisorCheck.objection(to: url)
        #expect(objection.map { $0.contains("would restart it") } ?? true)
        listener.stop()
        #expect(SupervisorCheck.objection(to: url)?.contains("no local process found") == true)
    }
}
