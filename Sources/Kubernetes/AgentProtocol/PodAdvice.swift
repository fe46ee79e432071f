import ClusterAPI

/// Replaces advice that applies only to the local runtime. Agents share their disk code with that
/// runtime. Agents of the previous release use the same phrases until their Pods are recreated.
package func podAdvice(_ message: String) -> String {
    let permissions = "check runAsUser and fsGroup in spec.pod.securityContext"
    var text = message
    // The advice ends with a command in parentheses.
    if let start = text.firstRange(of: Phrase.runAsOwner.rawValue),
        let end = text[start.upperBound...].firstRange(of: "`)")
    {
        text.replaceSubrange(start.lowerBound..<end.upperBound, with: permissions)
    }
    while let start = text.firstRange(of: "\(Phrase.mendAccess) `") {
        // A long message may have been cut off within the command.
        let end = text[start.upperBound...].firstRange(of: "`")?.upperBound ?? text.endIndex
        text.replaceSubrange(start.lowerBound..<end, with: permissions)
    }
    text.replace("\(Phrase.useSudo), or ", with: "")
    text.replace(Phrase.useSudo.rawValue, with: permissions)
    text.replace(Phrase.grantAccess.rawValue, with: permissions)
    text.replace(Phrase.freeUpSpace.rawValue, with: "raise spec.storage.size")
    return text
}
