package import Adapters
import BackupJobs
import ClusterAPI
package import ClusterModel
package import Controller
import DiskIO
import Logging
import ProcessesAndFiles

/// A standby's data is in its member's directory, so that a promotion only renames it:
///
///     standby/store         what `etcd-member snapshot stage` keeps
///     standby/point.json    its `StandbyPoint`; the revision in the store takes precedence
///     standby.new/          the same, while a full backup is loaded; point.json is written last
extension DirectorySeeds {
    private func standbyPath(of member: String) -> String {
        directory.member(member).path + "/standby"
    }

    package func stage(
        _ fetched: PreparedRestore?,
        for member: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> StandbyPoint? {
        try await stage(fetched, for: member)
    }

    package func stage(
        _ fetched: PreparedRestore?,
        for member: String
    ) async throws(OperatorError) -> StandbyPoint? {
        guard var point = try await apply(fetched, for: member) else { return nil }
        let store = standbyPath(of: member) + "/store"
        point.size = try onDisk { () throws(DiskError) in try directory.disk.size(of: store) }
        return point
    }

    private func apply(
        _ fetched: PreparedRestore?,
        for member: String
    ) async throws(OperatorError) -> StandbyPoint? {
        let path = standbyPath(of: member)
        let log = directory.member(member).path + "/log/standby.log"
        try finishLoad(at: path)
        guard let fetched, let update = fetched.standby, var point = update.point else {
            return try await check(path, log: log)
        }
        let file = "\(directory.path)/\(fetched.snapshot)"
        if update.isSnapshot {
            try await load(file, as: point, at: path, log: log)
            return point
        }
        // The revisions of another timeline could follow on from the data by chance.
        guard try self.point(at: path)?.backup == point.backup else {
            throw OperatorError(.state, "the standby's data has been replaced or lost", at: path)
        }
        point.revision = try await tools.stage(
            path + "/store",
            snapshot: nil,
            segment: file,
            log: log
        )
        try StateFile.save(point, at: path + "/point.json", on: directory.disk)
        return point
    }

    private func point(at path: String) throws(OperatorError) -> StandbyPoint? {
        try StateFile.load(StandbyPoint.self, at: path + "/point.json", on: directory.disk)
    }

    private func check(_ path: String, log: String) async throws(OperatorError) -> StandbyPoint? {
        do throws(OperatorError) {
            guard var point = try point(at: path) else { return nil }
            point.revision = try await tools.stage(
                path + "/store",
                snapshot: nil,
                segment: nil,
                log: log
            )
            return point
        } catch {
            guard error.code == .damaged else { throw error }
            logger.warning("deleting a standby's damaged data", metadata: ["error": "\(error)"])
            try onDisk { () throws(DiskError) in try directory.disk.removeAll(path) }
            return nil
        }
    }

    /// The present data stays until its replacement is durable.
    private func load(
        _ snapshot: String,
        as point: StandbyPoint,
        at path: String,
        log: String
    ) async throws(OperatorError) {
        let (disk, new) = (directory.disk, path + ".new")
        try onDisk { () throws(DiskError) in
            try disk.createDirectory(new)
            let size = try disk.status(snapshot)?.size ?? 0
            try disk.checkRoom(for: size, to: "load a backup into", new)
        }
        _ = try await tools.stage(new + "/store", snapshot: snapshot, segment: nil, log: log)
        try StateFile.save(point, at: new + "/point.json", on: disk)
        try finishLoad(at: path)
    }

    /// Moves a completely loaded backup into place, or deletes an incomplete one.
    private func finishLoad(at path: String) throws(OperatorError) {
        let (disk, new) = (directory.disk, path + ".new")
        try onDisk { () throws(DiskError) in
            guard try disk.status(new) != nil else { return }
            guard try disk.status(new + "/point.json") != nil else {
                return try disk.removeAll(new)
            }
            try disk.removeAll(path)
            try disk.rename(new, to: path)
            try disk.syncDirectory(path.parent)
        }
    }

    package func copy(_ point: StandbyPoint, in record: ClusterRecord) async throws(OperatorError) {
        let store = standbyPath(of: record.members[0].name) + "/store"
        for member in record.withCopies.members.dropFirst() {
            let files = directory.member(member.name)
            if let disk = member.disk { try files.create(on: disk, of: record) }
            try files.stamp(record)
            let copy = files.path + "/standby.copy"
            do throws(DiskError) {
                let size = try directory.disk.size(of: store)
                try directory.disk.checkRoom(
                    for: size,
                    to: "copy the standby's data to",
                    files.path
                )
                try await directory.disk.copy(store, to: copy)
            } catch {
                throw OperatorError(state: error)
            }
            try install(directory: copy, as: point, for: member.name)
        }
    }

    /// Makes a `DirectoryArchive` of another member's staged data this member's.
    package func install(
        _ archive: String,
        as point: StandbyPoint,
        for member: String
    ) throws(OperatorError) {
        let copy = standbyPath(of: member) + ".copy"
        try onDisk { () throws(DiskError) in
            try directory.disk.removeAll(copy)
            try DirectoryArchive.unpack(archive, to: copy, on: directory.disk)
        }
        try install(directory: copy, as: point, for: member)
    }

    private func install(
        directory copy: String,
        as point: StandbyPoint,
        for member: String
    ) throws(OperatorError) {
        let (disk, path) = (directory.disk, standbyPath(of: member))
        try onDisk { () throws(DiskError) in
            try disk.removeAll(path + ".new")
            try disk.createDirectory(path + ".new")
            try disk.rename(copy, to: path + ".new/store")
            try disk.syncDirectory(path + ".new")
        }
        try StateFile.save(point, at: path + ".new/point.json", on: disk)
        try finishLoad(at: path)
    }

    package func promote(
        _ point: StandbyPoint,
        of name: String,
        _ users: SeedUsers?,
        in record: ClusterRecord
    ) async throws(OperatorError) -> PromotedData {
        try await promote(
            NewMember(promoting: name, in: record),
            by: StandbyPromotion(of: point, in: record),
            users,
            in: record,
            copy: StateFile.encode(record.copyForVolumes)
        )
    }

    /// - Parameter copy: The content of `record.json`.
    package func promote(
        _ member: NewMember,
        by promotion: StandbyPromotion,
        _ users: SeedUsers?,
        in record: some VolumeRecord,
        copy: [UInt8]
    ) async throws(OperatorError) -> PromotedData {
        let (point, path) = (promotion.point, standbyPath(of: member.name))
        guard let found = try self.point(at: path), found.backup == point.backup,
            member.cluster.count == 1 || found.revision == point.revision
        else {
            throw OperatorError(.state, "the standby's data has been replaced or lost", at: path)
        }
        if member.isEtcd { try checkSpace(forCopies: 1, of: path) }
        var staged = Recovery.SourceSnapshot(
            snapshot: String(path.dropFirst(directory.path.count + 1)) + "/store",
            hasHash: true,
            revision: point.revision,
            bump: promotion.bump
        )
        staged.revokesLeases = promotion.revokesLeases
        // These are only for the status, and must not prevent a promotion.
        let traits = try? await tools.traits(of: path + "/store")
        try await seed([member], from: staged, users, in: record, copy: copy)
        try onDisk { () throws(DiskError) in try directory.disk.removeAll(path) }
        return PromotedData(leases: traits?.leases, accounts: traits?.accounts)
    }
}
