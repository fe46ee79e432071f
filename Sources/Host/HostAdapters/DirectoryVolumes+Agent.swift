package import Adapters
package import Controller
import ProcessesAndFiles

/// The methods of the ports that an agent calls, which has only a few fields of the record.
extension DirectoryVolumes {
    package func observe(
        _ member: VolumeOwner,
        in record: some VolumeRecord,
        isRunning: Bool
    ) -> VolumeObservation {
        DirectoryReader(volumes: self).observeVolume(of: member, in: record, isRunning: isRunning)
    }

    package func stamp(
        _ member: String,
        in record: some VolumeRecord,
        copy: [UInt8]
    ) throws(OperatorError) {
        let problem = try directory.member(member).stamp(record, copy: copy)
        DirectoryMemberData(volumes: self).warn(ofStaleCopy: problem)
    }

    package func verifyWAL(
        of member: String,
        binary: String,
        in record: some VolumeRecord
    ) async throws(OperatorError) {
        let data = DirectoryMemberData(volumes: self)
        try await data.verifyWAL(of: member, binary: binary, in: record)
    }

    package func retire(_ member: String, of record: some VolumeRecord) throws(OperatorError) {
        try DirectoryReplacedData(volumes: self).retire([member], of: record)
    }
}
