import ClusterModel
package import Controller

extension MemberDirectory {
    /// This directory's evidence for rebuilding a lost cluster record.
    package func trace() throws(OperatorError) -> VolumeIdentity {
        let copy = try recordCopy()
        var trace = try traceWithoutCopy(hasCopy: copy != nil)
        trace.copy = copy
        return trace
    }

    package func traceWithoutCopy(hasCopy: Bool) throws(OperatorError) -> VolumeIdentity {
        let stamp = try identity()
        var trace = VolumeIdentity(name: member)
        trace.stampedMember = stamp?.member
        trace.stampedUID = stamp?.uid
        if stamp == nil || !hasCopy { trace.hasUnidentifiedData = try hasData() }
        return trace
    }
}
