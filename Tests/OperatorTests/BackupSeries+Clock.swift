import Adapters
import Backup
import ClusterAPI

extension BackupSeries {
    /// A series with the machine's clock, which the jobs under test use too.
    init(of cluster: ClusterName, in store: any ObjectStore, secondary: (any ObjectStore)? = nil) {
        self.init(of: cluster, in: store, secondary: secondary, now: { Adapters.wallNow() })
    }
}
