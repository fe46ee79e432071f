package import Planning

/// Keeps a standby's data on the volumes of its members, beside the data directory.
package protocol StandbyData: Sendable {
    /// Applies a fetched file, and returns what the data is then. With nil it checks the data, and
    /// deletes it if it is damaged. After a crash, the data is as before or after the update.
    func stage(
        _ fetched: PreparedRestore?,
        for member: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> StandbyPoint?

    /// Copies the first member's data, which is at `point`, to the reserved seeds.
    func copy(_ point: StandbyPoint, in record: ClusterRecord) async throws(OperatorError)

    /// Turns a member's data into its data directory in the cluster `record.withCopies`, as
    /// `SeedBuilder.seed` does with a snapshot. Throws unless it is at `point`.
    /// Returns the number of leases that the data had; nil if unknown.
    func promote(
        _ point: StandbyPoint,
        of member: String,
        _ users: SeedUsers?,
        in record: ClusterRecord
    ) async throws(OperatorError) -> Int64?
}
