import ArgumentParser
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import ProcessesAndFiles
import Verbs

struct LocalBackupVerifier: LocalBackend, BackupVerifier {
    @OptionGroup var scope: BackupScope

    /// Set by the operator for a scheduled drill, which also restores one other point in time.
    @Flag(help: .hidden) var scheduled = false
    @Option(help: .hidden) var memberBinary: String?

    var cluster: String { scope.cluster }

    func verify(file path: String, withDrill: Bool) async throws {
        let file = try FileSnapshot(path)
        guard withDrill else {
            let found = try await file.check()
            let (facts, verdict) = (found.facts, found.hasChecksum ? "intact" : "readable")
            let content = "revision \(facts.hashRevision), \(counted(Int(facts.keys), "key"))"
            Terminal.standardOutput.write("\(path) is \(verdict): \(content)\n")
            return
        }
        let drill = try RestoreDrill(of: nil, memberBinary: memberBinary)
        let line = StatusLine()
        defer { line.end() }
        let outcome = try await withTemporaryDirectory { folder in
            try await drill.run(file, in: folder, log: folder + "/member.log") { line.show($0) }
        } whenInterrupted: {
            drill.abandon()
        }
        line.end()
        report(outcome)
    }

    func verify(_ moment: String, withDrill: Bool) async throws {
        do {
            try await check(PointInTime(moment), withDrill: withDrill)
            scope.refreshStatus(memberBinary: memberBinary)
        } catch let error as OperatorError where error.code == .damaged {
            scope.refreshStatus(memberBinary: memberBinary)
            throw error
        }
    }

    private func check(_ moment: PointInTime, withDrill: Bool) async throws {
        let line = StatusLine()
        defer { line.end() }
        guard withDrill else {
            let series = try scope.series()
            let ring = try scope.spec.keyRing()
            try storing { () throws(StoreError) in try series.recheckDamagedSegments(ring) }
            let past = try await scope.past(moment)
            try past.verify { line.show($0) }
            line.end()
            Terminal.standardOutput.write("\(past.name) is intact\n")
            return
        }
        let outcome =
            scope.filename == nil
            ? try await recordedDrill(moment, line) : try await standaloneDrill(moment, line)
        line.end()
        report(outcome)
    }

    private func report(_ outcome: RestoreDrill.Outcome) {
        Terminal.standardOutput.write(
            """
            revision \(outcome.revision) restored in \(outcome.took.approximateText): \
            \(counted(Int(outcome.keys), "key")), HashKV \(outcome.hash)

            """
        )
    }

    /// Runs the drill for a cluster in the state directory, and records the result for its status.
    private func recordedDrill(_ moment: PointInTime, _ line: StatusLine) async throws
        -> RestoreDrill.Outcome
    {
        let job = try DrillJob(
            of: try scope.name,
            in: try scope.state.open(),
            memberBinary: memberBinary,
            report: { line.show($0) }
        )
        // Abandoning a scheduled drill would count as a failure, so leave its cleanup to the next
        // drill.
        if !scheduled { removeWhenInterrupted([job.folder]) { job.abandon() } }
        return try await job.run(at: scheduled ? nil : moment) { past in
            line.end()
            if !scheduled { announceResolution(of: past) }
        }
    }

    /// Runs the drill from the backup store alone, without a state directory.
    private func standaloneDrill(_ moment: PointInTime, _ line: StatusLine) async throws
        -> RestoreDrill.Outcome
    {
        let past = try await scope.past(moment)
        let drill = try RestoreDrill(of: try scope.resource.spec, memberBinary: memberBinary)
        return try await withTemporaryDirectory { folder in
            try await drill.run(past, in: folder, log: folder + "/member.log") { line.show($0) }
        } whenInterrupted: {
            drill.abandon()
        }
    }
}
