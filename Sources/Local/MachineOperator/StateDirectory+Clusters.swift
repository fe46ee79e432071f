import BackupJobs
package import ClusterAPI
package import Controller
package import Machine
package import Planning

extension StateDirectory {
    /// Every cluster with its status, in the order of their names. One that cannot be read hides no
    /// other, and is shown as such.
    package func resources(
        telling trouble: (ClusterName, OperatorError) -> Void
    ) throws(OperatorError) -> [EtcdCluster] {
        var found: [EtcdCluster] = []
        for name in try clusters() {
            do throws(OperatorError) {
                if let cluster = try cluster(name).resource() { found.append(cluster) }
            } catch {
                trouble(name, error)
                let metadata = Metadata(name: name.name, namespace: name.namespace)
                var cluster = EtcdCluster(metadata: metadata)
                cluster.status = ClusterStatus(phase: "Unreadable")
                found.append(cluster)
            }
        }
        return found
    }

    /// What an operator that begins knows of all clusters: specs accepted last, and records.
    package func remembered(
        at now: Duration
    ) throws(OperatorError) -> (SpecCatalog, [ClusterRecord]) {
        var catalog = SpecCatalog()
        var records: [ClusterRecord] = []
        for name in try clusters() {
            let cluster = cluster(name)
            do throws(OperatorError) {
                guard let record = try cluster.record() else { continue }
                records.append(record)
                catalog.remember(
                    record.accepted,
                    from: record.source,
                    in: record.sourceFolder,
                    at: now
                )
            } catch {
                // Its worker reports it; the name must not get lost for that, nor its ports.
                records += cluster.lastKnownRecords()
                let metadata = Metadata(name: name.name, namespace: name.namespace)
                let unknown = EtcdCluster(metadata: metadata)
                catalog.remember(unknown, from: "", in: nil, at: now)
            }
        }
        return (catalog, records)
    }
}
