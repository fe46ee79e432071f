/// Replaces advice that applies only to the local runtime. Agents share their disk code with that
/// runtime, and agents of earlier releases run until their Pods are recreated.
package func podAdvice(_ message: String) -> String {
    let permissions = "check runAsUser and fsGroup in spec.pod.securityContext"
    var text = message
    if let start = text.firstRange(of: "run the command as the owner"),
        let end = text[start.upperBound...].firstRange(of: "...`)")
    {
        text.replaceSubrange(start.lowerBound..<end.upperBound, with: permissions)
    }
    text.replace("make it readable and writable for this user", with: permissions)
    text.replace("free up space on its file system", with: "raise spec.storage.size")
    return text
}
