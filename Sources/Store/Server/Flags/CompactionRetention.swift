package import Member

/// Parses `--auto-compaction-mode` and `--auto-compaction-retention` as etcd does: a bare number
/// means hours or revisions, and anything else is a duration. As in etcd, a duration in `revision`
/// mode counts as its number of nanoseconds.
package enum CompactionRetention {
    /// Nil if auto compaction is off.
    package static func policy(
        mode: String,
        retention: String
    ) throws(Fatal) -> AutoCompaction.Policy? {
        // Without a mode, a bare number has no unit, and etcd compacts nothing.
        if mode.isEmpty, retention.isEmpty || UInt64(retention) != nil { return nil }
        guard ["periodic", "revision"].contains(mode) else {
            let what =
                mode.isEmpty
                ? "undefined auto-compaction-mode" : "unknown auto-compaction-mode \"\(mode)\""
            throw Fatal(.configuration, what, remedy: "use periodic or revision")
        }
        let isRevision = mode == "revision"
        let amount: Int64
        if let number = retention.isEmpty ? 0 : Int64(retention), number >= 0 {
            let (product, overflow) = number.multipliedReportingOverflow(
                by: isRevision ? 1 : 3_600_000_000_000
            )
            guard !overflow else { throw wrong(retention) }
            amount = product
        } else if let nanoseconds = FlagValue.nanoseconds(retention) {
            amount = nanoseconds
        } else {
            throw wrong(retention)
        }
        guard amount > 0 else { return nil }
        return isRevision ? .revision(amount) : .periodic(milliseconds: max(1, amount / 1_000_000))
    }

    private static func wrong(_ retention: String) -> Fatal {
        Fatal(
            .configuration,
            "error parsing CompactionRetention: invalid duration \"\(retention)\"",
            remedy: "use a number of hours or revisions, or a duration such as 30m"
        )
    }
}
