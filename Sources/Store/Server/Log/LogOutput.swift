/// One destination of `--log-outputs`.
package enum LogOutput: Hashable, Sendable {
    case standardError
    case standardOutput
    /// The path of journald's datagram socket.
    case journal(socket: String)
    case file(String, rotation: LogRotation?)

    /// The destinations that the flags name, with etcd's restrictions on combining them.
    static func list(_ flags: FlagParser, workingDirectory: String) throws(Fatal) -> [LogOutput] {
        let given = flags.value("log-outputs").split(separator: ",").map { String($0) }
        let names: [String] = given.isEmpty ? ["default"] : Set(given).sorted()
        let exclusive = names.first { $0 == "default" || $0 == "systemd/journal" }
        if names.count > 1, let alone = exclusive {
            throw Fatal(
                .configuration,
                "--log-outputs cannot combine \(alone) with other destinations",
                remedy: "list only stderr, stdout and files"
            )
        }
        var rotation: LogRotation?
        if flags.isOn("enable-log-rotation") {
            rotation = try LogRotation(json: flags.value("log-rotation-config-json"))
        }
        var outputs: [LogOutput] = []
        var fileCount = 0
        for name in names {
            switch name {
            case "default", "stderr": outputs.append(.standardError)
            case "stdout": outputs.append(.standardOutput)
            case "systemd/journal": outputs.append(.journal(socket: "/run/systemd/journal/socket"))
            default:
                let path = name.hasPrefix("/") ? name : "\(workingDirectory)/\(name)"
                outputs.append(.file(path, rotation: rotation))
                fileCount += 1
            }
        }
        guard rotation == nil || fileCount == 1 else {
            throw Fatal(
                .configuration,
                "--log-outputs requires a single file path when --enable-log-rotation is set",
                remedy: "list exactly one file"
            )
        }
        return outputs
    }
}
