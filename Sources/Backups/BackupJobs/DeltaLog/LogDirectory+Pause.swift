import Adapters
package import ClusterModel
package import Controller
import DiskIO
package import ProcessesAndFiles

extension LogDirectory {
    fileprivate var pausePath: String { path + "/pause.json" }

    /// Nil if the file is unreadable, which only makes the times of that pause inexact.
    func pause(of timelineName: String) -> LogPause? {
        let found = try? StateFile.load(LogPause.self, at: pausePath, on: disk)
        return found?.timelineName == timelineName ? found : nil
    }
}

extension ClusterDirectory {
    package func save(_ pause: LogPause) throws(OperatorError) {
        let log = LogDirectory(of: backups)
        if log.pause(of: pause.timelineName) == pause { return }
        try onDisk { () throws(DiskError) in
            try log.disk.createDirectory(log.path)
            try log.disk.replace(log.pausePath, with: StateFile.encode(pause), isDurable: false)
        }
    }
}
