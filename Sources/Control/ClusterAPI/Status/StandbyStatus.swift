/// How closely a standby follows its source.
package struct StandbyStatus: Hashable, Sendable, Codable {
    package var source: String
    package var backup: String?
    package var revision: Int64?
    package var time: Timestamp?
    package var synced: Timestamp?
    package var lagSeconds: Int64?

    package init(source: String) {
        self.source = source
    }

    static let fields: [StatusField] = [
        StatusField("status.standby", .object, "Progress of spec.standby, until the promotion."),
        StatusField("status.standby.source", .text, "Cluster that is followed."),
        StatusField("status.standby.backup", .text, "Full backup that the data is based on."),
        StatusField("status.standby.revision", .integer, "Source's revision that the data has."),
        StatusField("status.standby.time", .time, "When the source saved that revision."),
        StatusField(
            "status.standby.synced",
            .time,
            "When the standby last had everything in the source's store."
        ),
        StatusField(
            "status.standby.lagSeconds",
            .integer,
            "Seconds since then. It excludes changes that the source has not uploaded."
        ),
    ]
}
