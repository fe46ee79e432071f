package import ClusterAPI

extension ClusterView {
    /// Whether the next member to be allocated gets an https peer URL.
    package var securesNewPeers: Bool {
        if joinsWithRollout, let rollout = record.rollout {
            return rollout.tls?.securesPeers ?? false
        }
        let peers = staying.isEmpty ? members : staying
        return record.applied.spec.tls.isEnabled && peers.allSatisfy(\.record.hasPeerTLS)
    }

    /// Why no member may be started by this spec; nil if one may.
    package func lackOfCertificates(for spec: ClusterSpec) -> String? {
        spec.tls.isEnabled ? seen.lackOfCertificates : nil
    }

    /// Why the member may not be started with its configuration; nil if it may.
    package func lackOfCertificates(toStart member: MemberView) -> String? {
        // A joining member is configured as it first starts.
        if member.isJoining, !member.record.launched {
            return lackOfCertificates(for: specForNewMembers)
        }
        let launch = member.record.next ?? member.record.launch
        return launch?.tls == nil ? nil : seen.lackOfCertificates
    }

    /// Why another rollout is due, although the spec may have been rolled out; nil if none is.
    package var tlsChange: String? {
        guard record.usesTLS else { return nil }
        return record.tlsChange(to: record.target(for: spec).spec, trustHash: seen.trustHash)
    }

    /// The CA bundles differ from those that the rollout began with.
    var hasNewTrust: Bool {
        guard let old = record.rollout?.tls?.trustHash, let new = seen.trustHash else {
            return false
        }
        return old != new
    }

    /// The member fails handshakes, and was configured with other CAs than the valid ones in its
    /// files. That follows an expired or lost CA, because etcd reads CAs only at startup. A restart
    /// leaves the recorded hash to the next rollout, so one that did not help is not repeated.
    package func needsRestartForNewTrust(_ member: MemberView) -> Bool {
        guard member.health == .denied, member.probe.failedHandshake,
            !member.observed.hasFailedRestart, seen.certificateHealth?.status == .true,
            let tls = member.record.launch?.tls, tls.trustHash != seen.trustHash,
            let since = member.observed.failingSince
        else { return false }
        return elapsed(since: since) >= spec.healing.unhealthyAfter
    }
}
