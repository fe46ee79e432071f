package import Controller
import Planning

extension MemberDirectory {
    /// What a lost record is rebuilt from.
    package func trace() throws(OperatorError) -> RecordTrace {
        let stamp = try identity()
        var trace = RecordTrace(name: member)
        trace.stampedMember = stamp?.member
        trace.stampedUID = stamp?.uid
        trace.copy = try recordCopy()
        if stamp == nil || trace.copy == nil { trace.hasUnidentifiedData = try hasData() }
        return trace
    }
}
