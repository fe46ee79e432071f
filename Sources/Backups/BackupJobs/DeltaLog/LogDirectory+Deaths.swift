import Adapters
import Controller
import DiskIO
import ProcessesAndFiles

/// A revision can be too large for a job's memory. The kernel then kills each job that asks for it,
/// and none of them can report that. So a job leaves a note until it has caught up, or has saved a
/// segment.
extension LogDirectory {
    private struct Attempts: Codable {
        let timelineName: String
        let revision: Int64
        let count: Int
    }

    private var attemptsPath: String { path + "/attempts.json" }

    /// Returns how many jobs have begun at this revision, and have died there.
    func noteAttempt(at revision: Int64, of timelineName: String) throws(OperatorError) -> Int {
        let known = try? StateFile.load(Attempts.self, at: attemptsPath, on: disk)
        let isSame = known?.revision == revision && known?.timelineName == timelineName
        let deaths = isSame ? known?.count ?? 0 : 0
        let next = Attempts(timelineName: timelineName, revision: revision, count: deaths + 1)
        try onDisk { () throws(DiskError) in
            try disk.replace(attemptsPath, with: StateFile.encode(next), isDurable: false)
        }
        return deaths
    }

    func forgetAttempts() throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            if try disk.status(attemptsPath) != nil { try disk.remove(attemptsPath) }
        }
    }
}
