import ClusterModel

extension ClusterView {
    /// No voter is left, and no backup is restored automatically. Nil unless damage is the reason.
    func handleDamagedData(_ findings: inout Findings) -> Proposal? {
        guard suspectsMachine else { return nil }
        let why =
            "\(damagedVoters.names) have all reported damaged data, and no other voter is left. "
            + "The cause may be their machine, so check its disks, memory and system libraries"
        let remedy = Remedy.acceptDamage(clusterID: record.clusterID)
        return findings.refuse(.everythingLost, why, advising: remedy, seen)
    }
}
