import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct FailedDiskTests {
    private let replacement = ["mark orders-2 for removal"]

    /// `orders-2` has been down for that long. Each member is on one of `disks`, in turn.
    private func down(for seconds: Int, disks: [String], _ cause: ExitCause = .signal(9))
        -> Observation
    {
        var seen = Orders.healthy().with { record in
            guard !disks.isEmpty else { return }
            record.members = record.members.enumerated().map { index, old in
                var member = ClusterRecord.Member(
                    name: old.name,
                    ordinal: index,
                    slot: old.slot,
                    id: old.id,
                    launched: true,
                    hasLog: true,
                    disk: disks[index % disks.count]
                )
                member.launch = old.launch
                return member
            }
        }
        seen.spec.storage.paths = disks
        return seen.ended(2, cause, served: false).ended(2, cause, served: false).with(2) {
            $0.unservedSince = Orders.now.monotonic - .seconds(seconds)
        }.verified
    }

    @Test(arguments: [
        (300, ["/a", "/b"], true), (299, ["/a", "/b"], false), (300, ["/a"], false),
        (300, [], false),
    ])
    func `a member on a read-only disk is replaced if another disk works`(
        seconds: Int,
        disks: [String],
        isReplaced: Bool
    ) {
        let seen = down(for: seconds, disks: disks).with(2) {
            $0.diskFault = "Read-only file system"
        }
        #expect((plan(seen).steps.map(\.description) == replacement) == isReplaced)
        #expect(plan(seen).notes.contains { $0.reason == .diskFailure })
    }

    @Test(arguments: [("sync: Input/output error", true), ("open: Permission denied", false)])
    func `a member's exits cause its replacement only if they report a disk I/O error`(
        words: String,
        isReplaced: Bool
    ) {
        let seen = down(for: 300, disks: ["/a", "/b"], .diskFailure(words))
        #expect((plan(seen).steps.map(\.description) == replacement) == isReplaced)
    }

    @Test func `a member whose process survives SIGKILL is replaced`() {
        let seen = Orders.healthy().hanging(2, for: .seconds(300)).stuck(2).verified
        #expect(plan(seen).steps.map(\.description) == replacement)
    }

    @Test func `a member whose disk is stalled is reported at once`() {
        let seen = Orders.healthy().with(2) { member in
            member.probe.verdict = .stalled
            member.probe.message = "its disk is stalled"
        }
        let note = plan(seen).notes.first { $0.reason == .writesStalled }
        #expect(note?.message == "orders-2: its disk is stalled")
    }

    @Test func `a routine log line is not quoted as the cause of an exit`() {
        let log = "2026-01-01T00:00:00.000Z info ready to serve client requests\n"
        #expect(ExitCause(.code(74), log: log) == .diskFailure(""))
    }
}
