extension DirectoryState {
    package var isDamaged: Bool { if case .damaged = self { true } else { false } }
}

extension ClusterView {
    /// The stopped voters whose data is still in place, but corrupt.
    package var damagedVoters: [MemberView] {
        presumedVoters.filter { $0.hasLostData && $0.directory.isDamaged }
    }

    /// Several voters are damaged and none is left. Disks rarely fail together, so the cause may be
    /// the memory, the kernel or a library. That would spoil a rebuilt cluster too.
    package var suspectsMachine: Bool {
        !record.isRecoveryApproved && hasLostAllData && damagedVoters.count > 1
    }
}
