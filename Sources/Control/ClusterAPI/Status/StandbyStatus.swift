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
        .time("synced", "When the standby last had all that its source had, by its heartbeats."),
        .integer("lagSeconds", "Seconds since then. A silent source counts as lag."),
        .text("message", "Why the standby lags, or what else to know before a promotion."),
    ]
}
