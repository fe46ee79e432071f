package import DiskIO
package import EtcdProto
package import Raft
package import Storage
import SwiftProtobuf

/// Opens or creates a member's WAL at startup.
///
/// - An existing WAL is used as is, and the initial cluster flags are ignored.
/// - A bootstrap creates a WAL with this member's IDs and the bootstrap entries.
/// - A join creates an empty WAL with the IDs that the cluster assigned.
/// - A WAL without a hard state is left by a crash in the first start, which is repeated.
///
/// A member sends nothing before its first hard state is durable, so no peer or client can have
/// relied on a WAL without one.
package enum Startup {
    /// How a member without a WAL starts.
    package enum FirstStartMode: Sendable {
        /// Found a cluster together with the other listed members.
        case bootstrap(InitialCluster, member: MemberID)
        /// Join a running cluster that has already added this member.
        case join(ClusterID, member: MemberID)
    }

    package struct OpenLog {
        package let memberID: MemberID
        package let clusterID: ClusterID
        package let wal: WAL
        package let contents: WAL.Contents
        /// The member has never run before.
        package let isFirstStart: Bool
    }

    /// Opens or creates the WAL in `directory`. The returned contents are durable.
    ///
    /// - Parameter first: How to start without a WAL. If nil, a missing WAL is an error.
    /// - Parameter applied: The keyspace's consistent index. If nonzero, a missing WAL was lost.
    /// - Parameter memoryBytes: About how much of the applied entries is loaded.
    package static func openLog(
        on disk: any Disk,
        directory: String,
        first: FirstStartMode?,
        applied: LogIndex,
        memoryBytes: Int = WAL.Skipping.defaultBytes,
        segmentSize: Int64 = WAL.defaultSegmentSize
    ) throws(StartError) -> OpenLog {
        guard try exists(on: disk, directory) else {
            guard applied == .zero else {
                throw .logMissing(directory: directory, applied: applied)
            }
            guard let first else { throw .noLog(directory: directory) }
            return try begin(first, on: disk, directory, segmentSize)
        }
        let skipping = WAL.Skipping(before: applied, bytes: memoryBytes) { entry in
            entry.kind == .normal && EntryCommand.clusterVersion(in: entry.data) != nil
        }
        let (wal, contents) = try opened(on: disk, directory, segmentSize, skipping)
        let (memberID, clusterID) = try identity(in: contents.metadata, directory)
        if !contents.hasBegun, applied == .zero, let first {
            guard first.ids == (memberID, clusterID) else {
                throw .otherMember(found: memberID, cluster: clusterID)
            }
            return try begin(first, in: wal, on: disk, directory, segmentSize)
        }
        return OpenLog(
            memberID: memberID,
            clusterID: clusterID,
            wal: wal,
            contents: contents,
            isFirstStart: false
        )
    }

    /// The owner of a WAL left by an interrupted first start; nil if there is no such WAL.
    package static func ownerOfUnstartedLog(
        on disk: any Disk,
        directory: String,
        segmentSize: Int64 = WAL.defaultSegmentSize
    ) throws(StartError) -> (member: MemberID, cluster: ClusterID)? {
        guard try exists(on: disk, directory) else { return nil }
        let (wal, contents) = try opened(on: disk, directory, segmentSize, WAL.Skipping())
        wal.close()
        return contents.hasBegun ? nil : try identity(in: contents.metadata, directory)
    }

    private static func begin(
        _ first: FirstStartMode,
        on disk: any Disk,
        _ directory: String,
        _ segmentSize: Int64
    ) throws(StartError) -> OpenLog {
        let wal: WAL
        do {
            wal = try WAL.create(
                on: disk,
                directory: directory,
                metadata: metadata(first.ids.0, first.ids.1),
                segmentSize: segmentSize
            )
        } catch {
            throw .log(error)
        }
        return try begin(first, in: wal, on: disk, directory, segmentSize)
    }

    /// Writes the WAL's initial records and reads them back, so that a member always starts from
    /// what is on disk.
    private static func begin(
        _ first: FirstStartMode,
        in wal: WAL,
        on disk: any Disk,
        _ directory: String,
        _ segmentSize: Int64
    ) throws(StartError) -> OpenLog {
        if case .bootstrap(let cluster, _) = first {
            do throws(WALError) {
                try wal.append(cluster.bootstrapEntries, hardState: cluster.bootstrapState)
                try wal.sync()
            } catch {
                throw .log(error)
            }
        }
        wal.close()
        let (wal, contents) = try opened(on: disk, directory, segmentSize)
        return OpenLog(
            memberID: first.ids.0,
            clusterID: first.ids.1,
            wal: wal,
            contents: contents,
            isFirstStart: true
        )
    }

    private static func exists(
        on disk: any Disk,
        _ directory: String
    ) throws(StartError) -> Bool {
        do {
            return try WAL.exists(on: disk, directory: directory)
        } catch {
            throw .disk(error)
        }
    }

    private static func opened(
        on disk: any Disk,
        _ directory: String,
        _ segmentSize: Int64,
        _ skipping: WAL.Skipping? = nil
    ) throws(StartError) -> (WAL, WAL.Contents) {
        do {
            return try WAL.open(
                on: disk,
                directory: directory,
                skipping: skipping,
                segmentSize: segmentSize
            )
        } catch {
            throw .log(error)
        }
    }
}

// The metadata record: `etcdserverpb.Metadata`, both fields always written.
extension Startup {
    package static func metadata(_ member: MemberID, _ cluster: ClusterID) -> [UInt8] {
        var metadata = ServerV2Metadata()
        metadata.nodeID = member.rawValue
        metadata.clusterID = cluster.rawValue
        do {
            return try metadata.serializedBytes()
        } catch {
            fatalError("cannot encode WAL metadata: \(error)")
        }
    }

    /// Decodes the IDs of the WAL's owner.
    package static func identity(
        in metadata: [UInt8],
        _ directory: String
    ) throws(StartError) -> (MemberID, ClusterID) {
        guard let metadata = try? ServerV2Metadata(serializedBytes: metadata),
            metadata.nodeID != 0, metadata.clusterID != 0
        else { throw .badMetadata(directory: directory) }
        return (MemberID(rawValue: metadata.nodeID), ClusterID(rawValue: metadata.clusterID))
    }
}

extension WAL.Contents {
    /// Whether the WAL has a hard state or a marker, which peers may have relied on.
    fileprivate var hasBegun: Bool { hardState != HardState() || marker != .zero }
}

extension Startup.FirstStartMode {
    var ids: (MemberID, ClusterID) {
        switch self {
        case .bootstrap(let cluster, let member): (member, cluster.clusterID)
        case .join(let cluster, let member): (member, cluster)
        }
    }
}
