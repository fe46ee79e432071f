extension ClusterSpec {
    /// Every time zone that the spec names, with the field that names it.
    package var timeZones: [(field: String, name: String)] {
        var zones: [(field: String, name: String)] = [("spec.backup.timeZone", backup.timeZone)]
        let schedules: [(String, Schedule?)] = [
            ("spec.backup.schedule", backup.schedule),
            ("spec.backup.verify.schedule", backup.drillSchedule),
            ("spec.maintenance.defragment.schedule", maintenance.defragment.schedule),
        ]
        for (field, schedule) in schedules {
            if let name = schedule?.timeZone { zones.append((field, name)) }
        }
        return zones
    }
}
