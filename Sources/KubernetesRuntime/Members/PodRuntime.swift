package import Controller

/// Runs each member of one cluster in a Pod of its own, on a PVC of its own.
package final class PodRuntime: Runtime, Volumes {
    let context: ClusterContext
    let records: ConfigMapRecords

    package init(context: ClusterContext, records: ConfigMapRecords) {
        self.context = context
        self.records = records
    }
}
