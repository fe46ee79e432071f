import Verbs

extension KubernetesBackups: UndeleteTarget {
    /// The command runs in the work Pod, and ends when this process closes its standard input.
    func undelete(_ options: UndeleteOptions) async throws {
        if options.attached { throw CommandFailure(.usage, "--attached is only for the work Pod") }
        var arguments = ["--attached"]
        if let point = options.to { arguments.append("--to=\(point)") }
        arguments += options.allow.map { "--allow=\($0.rawValue)" }
        if options.plan { arguments.append("--plan") }
        if options.controllersStopped { arguments.append("--controllers-stopped") }
        let (shell, verb) = (try shell(), ["undelete"])
        let child = try shell.start(
            verb,
            arguments + ["--", options.kind, options.object],
            pipes: [.input, .output],
            showsProgress: true
        )
        var pending: [UInt8] = []
        while let part = try child.read() {
            pending += part
            while let end = pending.firstIndex(of: 0x0A) {
                let line = String(decoding: pending[..<end], as: UTF8.self)
                pending.removeFirst(end + 1)
                guard line == UndeleteOptions.question else {
                    Terminal.standardOutput.write("\(line)\n")
                    continue
                }
                do {
                    try options.confirmControllersStopped()
                } catch {
                    child.terminate()
                    throw error
                }
                // If the command has exited, its code says why.
                _ = child.write(Array("y\n".utf8))
            }
        }
        try shell.check(try child.finish().code, of: verb)
    }
}
