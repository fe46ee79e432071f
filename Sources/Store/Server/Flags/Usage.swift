package enum Usage {
    package static func help(commands: [String]) -> String {
        var lines = [
            "Usage: etcd-member [flags]",
            "       etcd-member COMMAND [arguments] [flags]",
            "",
            """
            Run a member of an etcd-compatible cluster. Accepts etcd's flags and ETCD_* variables.
            """,
            "",
            "Offline commands (see etcd-member COMMAND --help):",
            "",
        ]
        lines += commands
        lines += ["", "Member flags:", ""]
        for flag in FlagTable.all {
            if case .supported = flag.effect {
                lines.append("  --\(flag.name) '\(flag.fallback)'")
                lines.append("    \(flag.meaning)")
            }
        }
        lines += ["", "Flags accepted for compatibility with etcd, but ignored:", ""]
        for flag in FlagTable.all {
            if case .none = flag.effect { lines.append("  --\(flag.name)") }
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// The first line is etcd's own, because tools read it.
    package static func version(_ announced: AnnouncedVersion, release: String) -> String {
        "etcd Version: \(announced.client)\nImplementation: etcd-member (etcd-operator)\n"
            + "Release: \(release)\n"
    }
}
