package import Planning

/// Keeps a standby's data on the volume of its only member, beside the data directory.
package protocol StandbyData: Sendable {
    /// Applies a fetched file, and returns what the data is then. With nil it checks the data, and
    /// deletes it if it is damaged. After a crash, the data is as before or after the update.
    func stage(
        _ fetched: PreparedRestore?,
        for member: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> StandbyPoint?

    /// Turns the data into the data directory of the record's only member, as `SeedBuilder.seed`
    /// does with a snapshot. Throws unless it is at `point`.
    func promote(_ point: StandbyPoint, in record: ClusterRecord) async throws(OperatorError)
}
