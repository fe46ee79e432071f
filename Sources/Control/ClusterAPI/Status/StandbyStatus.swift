/// How closely a standby follows its source.
package struct StandbyStatus: Hashable, Sendable, Codable {
    package var source: String
    package var timeline: String?
    package var backup: String?
    package var revision: Int64?
    package var time: Timestamp?
    package var synced: Timestamp?
    package var lagSeconds: Int64?
    package var message: String?

    package init(source: String) {
        self.source = source
    }

    static let fields: [StatusField] = [
        .text("source", "Cluster that is followed."),
        .text("timeline", "Source's timeline that the data belongs to."),
        .text("backup", "Full backup that the data is based on."),
        .integer("revision", "Source's revision that the data has."),
        .time("time", "When the source saved that revision."),
        .time("synced", "Time of the source's last word that the standby has all of."),
        .integer("lagSeconds", "Seconds since then. Later writes may be missing."),
        .text("message", "Why the standby lags, or what else to know before a promotion."),
    ]
}
