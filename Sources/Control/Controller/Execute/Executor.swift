package import ClusterAPI
package import ClusterModel
package import Logging

/// Runs the steps of a plan. Every step is safe to repeat, and none waits for a member to exit.
package struct Executor: Sendable {
    let records: any Records
    let runtime: any Runtime
    let placement: any Placement
    let volumes: any VolumeReader
    let storage: any ClusterStorage
    let memberData: any MemberData
    let seedBuilder: any SeedBuilder
    let replacedData: any ReplacedData
    let members: any Members
    let programs: any BinaryStore
    /// Nil if the runtime supports no TLS.
    let certificates: (any Certificates)?
    /// Nil if the runtime cannot manage authentication.
    let passwords: (any Passwords)?
    /// The declared users' credentials; nil if the worker manages no users.
    var userStore: (any UserStore)?
    let clocks: Clocks
    /// Never returns the same value twice.
    let newUID: @Sendable () -> String
    let logger: Logger
    let memory = RebuildMemory()

    package init(
        records: any Records,
        runtime: any Runtime,
        placement: any Placement,
        volumes: any Volumes,
        members: any Members,
        programs: any BinaryStore,
        certificates: (any Certificates)? = nil,
        passwords: (any Passwords)? = nil,
        clocks: Clocks,
        newUID: @escaping @Sendable () -> String = randomUID,
        logger: Logger
    ) {
        self.records = records
        self.runtime = runtime
        self.placement = placement
        self.volumes = volumes.reader
        storage = volumes.storage
        memberData = volumes.memberData
        seedBuilder = volumes.seedBuilder
        replacedData = volumes.replacedData
        self.members = members
        self.programs = programs
        self.certificates = certificates
        self.passwords = passwords
        self.clocks = clocks
        self.newUID = newUID
        self.logger = logger
    }

    /// The result of a step that did not fail.
    package enum Outcome: Hashable, Sendable {
        case done
        /// Done, with the states before and after for the journal.
        case changed(from: String, to: String)
        /// A member was started with the installed binary, because its pinned one is lost.
        case replacedBinary(String)
        case found(Finding)
        /// The step cannot run now. The next reconcile plans again.
        case notYet(String)
        /// There was nothing left to do.
        case unchanged
        /// The cluster was deleted, and its data is at this location in the trash.
        case discarded(to: String)
    }

    /// A result that the observer keeps in memory, because the record does not show it.
    package enum Finding: Hashable, Sendable {
        case compared(HashComparison)
        case compacted
        case defragmented(String)
        case admitted
        case disarmed
    }

    /// Runs one step, and saves the record whenever the step changes it.
    ///
    /// - Parameter seen: The observation that the step was planned on.
    package func run(
        _ step: Step,
        _ record: inout ClusterRecord?,
        _ cluster: EtcdCluster,
        source: String,
        _ seen: Observation
    ) async throws(OperatorError) -> Outcome {
        switch step {
        case .allocate(let count):
            guard record == nil || record?.activity.hasStarted == false else { return .unchanged }
            // Report an unusable binary before anything is created.
            try await checkBinary(of: cluster.spec)
            record = try await create(cluster, members: count, source: source, replacing: record)
            return .done
        case .adopt(let endpoint):
            guard record == nil || record?.activity.hasStarted == false else { return .unchanged }
            record = try await adopt(from: endpoint, cluster, source: source, replacing: record)
            return .done
        case .external(.create):
            guard record == nil else { return .unchanged }
            record = try await create(external: cluster, source: source)
            return .done
        case .rebuildRecord(let rebuilt):
            guard record == nil else { return .unchanged }
            try await records.commit(rebuilt)
            await placement.reserve(rebuilt)
            record = rebuilt
            return .done
        default:
            guard let known = record else {
                let what = "cannot \(step): no cluster record"
                throw OperatorError(.state, what, at: storage.location)
            }
            // The caller gets what the step has saved, even if the step then fails.
            let run = StepRun(self, known, seen)
            var isDiscarded = false
            defer { record = isDiscarded ? nil : run.record }
            let outcome = try await run.run(step)
            if case .discarded = outcome { isDiscarded = true }
            return outcome
        }
    }
}

/// 64 random bits in hexadecimal.
@Sendable package func randomUID() -> String {
    let digits = String(UInt64.random(in: .min ... .max), radix: 16)
    return String(repeating: "0", count: 16 - digits.count) + digits
}
