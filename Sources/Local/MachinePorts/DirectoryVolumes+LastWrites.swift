package import Controller
import DiskIO
import Machine
package import Planning

extension DirectoryVolumes {
    package func databaseEnd(of member: String) async throws(OperatorError) -> DatabaseEnd {
        try await checkUnused(member)
        let files = directory.member(member)
        var end = try await tools.tail(of: files.data, export: nil)
        end.wasClosed = MemberLog(path: files.log, disk: directory.disk).showsShutdown
        return end
    }

    package func exportChanges(
        of member: String,
        after revision: Int64
    ) async throws(OperatorError) -> LastWrites.File {
        try await checkUnused(member)
        let path = "\(directory.path)/\(LastWrites.exportPath)"
        try directory.createDirectory(path.parent)
        _ = try await tools.tail(of: directory.member(member).data, export: (revision, path))
        return LastWrites.File(path: LastWrites.exportPath)
    }
}
