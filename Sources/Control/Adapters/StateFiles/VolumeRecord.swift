package import ClusterAPI
package import ClusterModel

/// The few fields of a cluster record that the work on a member's volume needs. An agent decodes
/// only these, so none of them may be an enum.
package protocol VolumeRecord: Sendable {
    var uid: String { get }
    var cluster: ClusterName { get }
    var clusterID: String { get }
    var volumeOwners: [VolumeOwner] { get }
    var storagePaths: [String] { get }
    var volumeIntent: VolumeIntent { get }
}

extension VolumeRecord {
    package func volumeOwner(_ name: String) -> VolumeOwner? {
        volumeOwners.first { $0.name == name }
    }
}

/// The fields of `ClusterRecord.Member` that concern its volume, under the same keys.
package struct VolumeOwner: Hashable, Sendable, Codable {
    package let name: String
    package let id: EtcdMemberID?
    package let isVoter: Bool
    package let disk: String?
    private let launched: Bool
    private let hasLog: Bool

    package init(_ member: ClusterRecord.Member) {
        name = member.name
        id = member.id
        isVoter = member.isVoter
        disk = member.disk
        launched = member.launched
        hasLog = member.hasLog
    }

    package var hasRun: Bool { launched || hasLog }
}

/// What follows for the volumes from the cluster's activity and spec.
package struct VolumeIntent: Hashable, Sendable, Codable {
    /// The data that a recovery or restore has replaced, and what its marker file says.
    package struct Retirement: Hashable, Sendable, Codable {
        package let members: [String]
        package let why: String
        package let survivor: String?
        package let restoreID: String?
        /// No snapshot could be made of the survivor, and none will be.
        package let skippedSalvage: Bool
    }

    /// No member has started yet.
    package var isPlanned = false
    /// The cluster is stopped or paused.
    package var isAtRest = false
    /// Nil unless etcd has exactly one voter.
    package var soleVoter: String?
    package var retirement: Retirement?

    package init() {}
}

extension ClusterRecord: VolumeRecord {
    package var volumeOwners: [VolumeOwner] { members.map(VolumeOwner.init) }

    package var storagePaths: [String] { accepted.spec.storage.paths }

    package var volumeIntent: VolumeIntent {
        var intent = VolumeIntent()
        intent.isPlanned = activity == .planned
        intent.isAtRest = isMeantToStop || accepted.spec.paused
        if unmanagedVoters == nil, voters.count == 1 { intent.soleVoter = voters[0].name }
        if let recovery = activity.recovery {
            let isSalvaged = recovery.salvaged != nil || recovery.deferred != nil
            intent.retirement = VolumeIntent.Retirement(
                members: recovery.retiring,
                why: "\(recovery.why)",
                survivor: recovery.source?.survivor,
                restoreID: recovery.restore?.id,
                skippedSalvage: recovery.restore != nil && !isSalvaged
            )
        }
        return intent
    }

    /// The record as each member's volume holds it, in case it is lost. The fields that change as
    /// members start are normalized, so that each start does not rewrite the copies.
    package var copyForVolumes: ClusterRecord {
        var record = self
        if record.activity == .planned { record.advance(.start) }
        for index in record.members.indices {
            // A member without a configuration has never run.
            guard record.members[index].launch != nil else { continue }
            record.members[index].launched = true
            record.members[index].hasLog = true
        }
        return record
    }
}
