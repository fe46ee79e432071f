import ClusterAPI
import Controller
import Machine
import MachineOperator
import Planning
import SystemClock

/// What edits of specs would do to the clusters of a state directory, judged as the operator does.
struct Preview {
    private let directory: StateDirectory
    private let programs: MemberProgram

    init(_ directory: StateDirectory) throws(OperatorError) {
        self.directory = directory
        programs = MemberProgram(
            folder: directory.root + "/bin",
            embedded: nil,
            on: directory.disk,
            events: try FileEvents()
        )
    }

    /// Why a cluster that is there would not get this spec; empty when it would.
    func problems(of wanted: Declaration) async throws(OperatorError) -> [SpecProblem] {
        guard let record = try record(wanted.name) else { return [] }
        let status = try directory.cluster(wanted.name).status()
        do throws(SpecProblem) {
            let spec = try wanted.cluster(for: record).takingVersion(of: record, status).spec
            if spec == record.accepted.spec { return [] }
            let admission = Admission(programs: programs)
            return await admission.problems(of: spec, in: record, status)
        } catch {
            return [error]
        }
    }

    /// The same for all clusters of a file, each with its place.
    func refusals(of file: SpecFile) async throws(OperatorError) -> [String] {
        var found: [String] = []
        for cluster in file.declarations {
            found += try await problems(of: cluster).map { $0.described(in: file.path) }
        }
        return found
    }

    /// Nil for a cluster that is not there yet.
    func forecast(of wanted: Declaration) async throws(OperatorError) -> Forecast? {
        guard let record = try record(wanted.name) else { return nil }
        let status = try directory.cluster(wanted.name).status()
        let declared = (try? wanted.cluster(for: record)) ?? wanted.cluster
        return Forecast(
            of: declared.keepingCompatibility(of: record).takingVersion(of: record, status),
            for: record,
            status,
            problems: try await problems(of: wanted),
            at: wallNow()
        )
    }

    /// Nothing holds on to what was only planned.
    private func record(_ name: ClusterName) throws(OperatorError) -> ClusterRecord? {
        let record = try directory.cluster(name).record()
        return record?.phase == .planned ? nil : record
    }
}
