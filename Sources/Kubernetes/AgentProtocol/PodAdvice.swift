import ClusterAPI

/// Replaces advice that applies only to the local runtime. Agents share their disk code with that
/// runtime, and agents of earlier releases run until their Pods are recreated. The literals are the
/// wording of those releases.
package func podAdvice(_ message: String) -> String {
    let permissions = "check runAsUser and fsGroup in spec.pod.securityContext"
    var text = message
    // The advice ends with a command in parentheses.
    if let start = text.firstRange(of: Phrase.runAsOwner.rawValue)
        ?? text.firstRange(of: "run the command as the owner"),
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
    for advice in [Phrase.grantAccess.rawValue, "make it readable and writable for this user"] {
        text.replace(advice, with: permissions)
    }
    for advice in [Phrase.freeUpSpace.rawValue, "free up space on its file system"] {
        text.replace(advice, with: "raise spec.storage.size")
    }
    return text
}
