import DiskIO
import EtcdProto
import Keyspace
import LMDBStore
import Logging
import Member
import Storage
import Synchronization

/// A member opened on its files, with the threads that write them. It is opened at startup, and
/// again after a snapshot has replaced the files.
struct Replica {
    let identity: Identity
    let member: Member
    let store: StoreDirectories
    let log: LogWriter
    let logReader: WALReader
    let backend: BackendThread

    /// - Parameters:
    ///   - isForced: Applies `--force-new-cluster` before opening the member.
    ///   - checksPages: False for files that were just checked or written.
    init(opening plan: MemberComponents.Plan, isForced: Bool = false, checksPages: Bool = true)
        throws(Fatal)
    {
        let settings = plan.settings
        let mapSize = Quota.mapSize(configured: settings.quotaBackendBytes)
        let store = StoreDirectories(in: plan.directory.member, on: plan.disk) {
            directory throws(BackendError) in
            try LMDBBackend(
                directory: directory,
                mapSize: mapSize,
                checksPages: checksPages,
                willConvert: { plan.logger.info("converting the database of an earlier release") },
                onDamage: { plan.onFatal(.backend($0)) }
            )
        }
        self.store = store
        logReader = WALReader(on: plan.disk, directory: plan.directory.log)
        let (rows, keyspace, found) = try Self.open(store, plan)
        if let torn = found.contents.tornTail {
            plan.logger.warning(
                "truncated a torn write at the end of the WAL",
                metadata: ["file": "\(torn.file)", "offset": "\(torn.offset)"]
            )
        }
        do throws(StartError) {
            let opened = isForced ? try Self.force(found, keyspace, plan) : found
            identity = Identity(
                name: settings.name,
                memberID: opened.memberID,
                clusterID: opened.clusterID
            )
            member = try Member(
                configuration: Self.configuration(settings, identity),
                keyspace: keyspace,
                backend: rows,
                contents: opened.contents,
                logger: plan.logger
            )
            // The WAL was returned together with the keyspace, but shares no state with it.
            nonisolated(unsafe) let wal = opened.wal
            log = LogWriter(
                wal: unsafe wal,
                name: settings.name,
                onSync: Self.syncReporter(plan.diskTimings, plan.logger),
                onWrite: { bytes, seconds in
                    plan.diskTimings.walBytes.add(bytes, ordering: .relaxed)
                    plan.diskTimings.walWrites.observe(seconds)
                }
            )
            backend = BackendThread(rows, timings: plan.diskTimings)
        } catch {
            throw .start(error)
        }
    }

    private static func open(
        _ store: StoreDirectories,
        _ plan: MemberComponents.Plan
    ) throws(Fatal) -> (backend: any Backend, keyspace: Keyspace, log: Startup.OpenLog) {
        let opened: (backend: any Backend, keyspace: Keyspace, log: Startup.OpenLog)
        do throws(StartError) {
            opened = try Startup.open(
                store,
                on: plan.disk,
                directory: plan.directory.log,
                first: plan.first
            )
        } catch {
            throw .start(error)
        }
        do throws(Fatal) {
            try UnenforcedAuthCheck.check(opened.keyspace, in: plan.directory)
        } catch {
            opened.log.wal.close()
            opened.backend.close()
            throw error
        }
        return opened
    }

    /// Logs slow syncs with etcd's message, which runbooks and dashboards search for.
    private static func syncReporter(
        _ timings: DiskTimings,
        _ logger: Logger
    ) -> @Sendable (Double) -> Void {
        return { seconds in
            timings.walSyncs.observe(seconds)
            guard seconds > 1 else { return }
            logger.warning(
                "slow fdatasync",
                metadata: ["took": "\(Int64(seconds * 1000))ms", "expected-duration": "1s"]
            )
        }
    }

    private static func force(
        _ log: Startup.OpenLog,
        _ keyspace: Keyspace,
        _ plan: MemberComponents.Plan
    ) throws(StartError) -> Startup.OpenLog {
        let forced = try Startup.force(
            log,
            keyspace,
            peerURLs: plan.settings.initialAdvertisePeerURLs.map(\.description),
            maxLearners: plan.settings.maxLearners,
            on: plan.disk,
            directory: plan.directory.log
        )
        plan.logger.warning(
            "forced a new one-member cluster; remove --force-new-cluster before the next start",
            metadata: [
                "removed": "\(forced.removed.map(\.description).joined(separator: ","))",
                "entries-taken-for-committed": "\(forced.decidedEntries)",
            ]
        )
        return forced.log
    }

    private static func configuration(
        _ settings: Settings,
        _ identity: Identity
    ) -> MemberConfiguration {
        let now = UInt64(clamping: WallClock.milliseconds())
        var configuration = MemberConfiguration(
            name: settings.name,
            memberID: identity.memberID,
            clusterID: identity.clusterID,
            peerURLs: settings.initialAdvertisePeerURLs.map(\.description),
            clientURLs: settings.advertiseClientURLs.map(\.description),
            seed: identity.memberID.rawValue ^ now,
            startMilliseconds: now
        )
        configuration.serverVersion = settings.announced.client
        configuration.tickMilliseconds = settings.heartbeatMilliseconds
        configuration.electionTicks = settings.electionMilliseconds / settings.heartbeatMilliseconds
        configuration.preVote = settings.preVote
        configuration.hastensFirstElection = settings.hastensFirstElection
        configuration.snapshotCount = settings.snapshotCount
        if let entries = settings.catchUpEntries {
            configuration.catchUpEntries = entries
            configuration.catchUpBytes = 0
        }
        configuration.maxRequestBytes = settings.maxRequestBytes
        configuration.quotaBackendBytes = settings.quotaBackendBytes
        configuration.autoCompaction = settings.autoCompaction
        configuration.hashesCompactions = true
        configuration.compactionBatchLimit = settings.compactionBatchLimit
        configuration.strictReconfigCheck = settings.strictReconfigCheck
        configuration.maxLearners = settings.maxLearners
        configuration.leaseCheckpoint = settings.leaseCheckpoint
        configuration.leaseCheckpointPersist = settings.leaseCheckpointPersist
        configuration.limits.pendingBytes = settings.memoryBudget.pendingBytes
        configuration.limits.indexBytes = MemoryBudget.indexLimit(
            within: settings.memoryShare?.unclaimedBytes ?? .max
        )
        configuration.limits.waitingBytes = settings.memoryBudget.waitingBytes
        configuration.limits.prioritizesRevocations = settings.gates.isOn("PriorityRequest")
        configuration.simpleTokenSeconds = settings.auth.simpleTokenSeconds
        configuration.writeLogPrefixes = settings.writeLogPrefixes
        return configuration
    }
}
