import Backup
import ClusterAPI
import Verbs

extension Backup: Printable {
    static func headings(wide: Bool) -> [String] {
        let basic = ["NAME", "TIME", "REVISION", "SIZE", "CAUSE"]
        let more = ["SNAPSHOT", "INCARNATION", "HASHKV", "CONFIRMED BY", "KEY", "VERSION"]
        return basic + (wide ? more : []) + ["TIMELINE"]
    }

    func cells(wide: Bool) -> [String] {
        let basic = [
            name, Timestamp(seconds: time.seconds).description, "\(revision)",
            sizeCell(object.size), causeText,
        ]
        guard wide else { return basic + [timelineName] }
        return basic + [
            sizeCell(snapshot.size), "\(incarnation)",
            "\(hash)", confirmedBy ?? "", keyID ?? "", etcdVersion, timelineName,
        ]
    }

    var causeText: String { isAutomatic == true ? "Automatic" : cause.rawValue }

    var reference: String { "backup/\(name)" }

    var tree: FieldTree { FieldTree(encoding: self) }
}
