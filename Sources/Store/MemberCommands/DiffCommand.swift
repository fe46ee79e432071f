import DiskIO
import FoundationEssentials
import Keyspace
import Server

/// `snapshot diff`: which keys differ between two snapshots or revisions.
enum DiffCommand {
    static let diff = Command(
        name: "snapshot diff",
        operands: "OLD NEW",
        operandCount: 2...2,
        meaning:
            """
            List the keys that were added (+), deleted (-) or changed (~) between two snapshot \
            files. Either can also be a directory of range responses from `etcd-operator`.
            """,
        flags: [
            Flag("prefix", .text, "", "Compare only keys with this prefix."),
            Flag("ranges", .text, "", "Compare only these ranges: KEY:END,... in Base64."),
            Flag("old-deltas", .text, "", "Directory of delta log segments that continue OLD."),
            Flag("new-deltas", .text, "", "Directory of delta log segments that continue NEW."),
            Flag("old-revision", .unsigned, "0", "Revision of OLD to compare; 0 means the latest."),
            Flag("new-revision", .unsigned, "0", "Revision of NEW to compare; 0 means the latest."),
            Flag("scratch", .text, "", "Temporary file to create; required with a directory."),
            Flag("skip-hash-check", .boolean, "false", "Do not verify the files' checksums."),
            Command.writeOut,
        ],
        examples: [
            "etcd-member snapshot diff before.db after.db --prefix /registry/pods/",
            "etcd-member snapshot diff before.db after.db -w json",
            "etcd-member snapshot diff backup.db backup.db --old-revision 1234",
        ]
    ) { call throws(Fatal) in
        let (prefix, ranges) = (Array(call.flags.value("prefix").utf8), try ranges(of: call))
        var comparison = KeyComparison { key in
            // A restore raises the revision with an empty row, which is no key.
            !key.isEmpty && key.starts(with: prefix)
                && (ranges.isEmpty || ranges.contains { $0.contains(key) })
        }
        let from = try ComparedSide.Input(call, operand: 0, named: "old")
        let to = try ComparedSide.Input(call, operand: 1, named: "new")
        let scratch = ScratchRecords(call)
        let old = try ComparedSide(from, scratch, call)
        let new: ComparedSide
        if (from.path, from.deltas) == (to.path, to.deltas) {
            new = old
            try comparison.add(old, from: from.revision, to: to.revision)
        } else {
            new = try ComparedSide(to, scratch, call)
            try comparison.add(old, at: from.revision, new, at: to.revision)
        }
        try comparison.forEachDifference(old, new, withRecords: call.format == .json) {
            difference throws(Fatal) in
            try ContentCommands.print(Array(difference.text(call.format).utf8))
        }
        return .stopped
    }

    private static func ranges(of call: Command.Call) throws(Fatal) -> [KeyRange] {
        var ranges: [KeyRange] = []
        for text in call.flags.value("ranges").split(separator: ",") {
            let ends = text.split(separator: ":", omittingEmptySubsequences: false)
            guard ends.count == 2, let key = Data(base64Encoded: String(ends[0])),
                let end = Data(base64Encoded: String(ends[1]))
            else {
                let remedy = "use KEY:END, both in Base64"
                throw Fatal(.configuration, "--ranges has an invalid range \(text)", remedy: remedy)
            }
            ranges.append(KeyRange(key: key, rangeEnd: end))
        }
        return ranges
    }
}

extension KeyComparison.Difference {
    fileprivate func text(_ format: OutputFormat) -> String {
        guard format == .json else { return "\(sign) \(ContentCommands.name(of: Data(key)))\n" }
        // Keys and values are binary, so they are Base64-encoded, as in etcdctl.
        let values = [("key", key[...]), ("before", before?.value), ("after", after?.value)]
            .compactMap { name, bytes in
                bytes.map { "\"\(name)\":\"\(Data($0).base64EncodedString())\"" }
            }
        // A caller that restores keys needs to know whether each was modified since, and
        // whether it has a lease.
        let lease = [before, after].compactMap { $0?.lease }.first { $0 != 0 }
        let numbers = [("modRevision", before?.modRevision), ("lease", lease)]
            .compactMap { name, number in number.map { "\"\(name)\":\($0)" } }
        var fields = (values + numbers).joined(separator: ",")
        if let before, let after, before.createRevision != after.createRevision {
            fields += ",\"recreated\":true"
        }
        return "{\"change\":\"\(sign)\",\(fields)}\n"
    }
}
