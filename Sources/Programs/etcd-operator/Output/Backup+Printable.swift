import Backup
import ClusterAPI
import Verbs

extension Backup: Printable {
    static func headings(wide: Bool) -> [String] {
        let basic = ["NAME", "TIME", "REVISION", "SIZE", "CAUSE"]
        let more = wide ? ["SNAPSHOT", "INCARNATION", "HASHKV", "CONFIRMED BY", "KEY"] : []
        return basic + more + ["TIMELINE"]
    }

    func cells(wide: Bool) -> [String] {
        let basic = [
            name, Timestamp(seconds: time.seconds).description, "\(revision)",
            Quantity(bytes: object.size).rounded.replacing(" ", with: ""), causeText,
        ]
        guard wide else { return basic + [timelineName] }
        return basic + [
            Quantity(bytes: snapshot.size).rounded.replacing(" ", with: ""), "\(incarnation)",
            "\(hash)", confirmedBy ?? "", keyID ?? "", timelineName,
        ]
    }

    var causeText: String { isAutomatic == true ? "Automatic" : cause.rawValue }

    var reference: String { "backup/\(name)" }

    var tree: FieldTree { FieldTree(encoding: self) }
}
