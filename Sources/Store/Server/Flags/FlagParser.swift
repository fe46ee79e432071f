/// The raw flag values from the command line and the environment.
package struct FlagParser {
    /// Given values by flag name; flags not given are absent.
    package private(set) var values: [String: String] = [:]
    /// Messages to log once logging is set up: unknown variables and flags without effect.
    package private(set) var warnings: [String] = []
    /// Positional arguments, for commands that take them.
    package private(set) var operands: [String] = []
    /// Overrides the core-based default of `--client-threads=auto`. Unlike an `ETCD_` variable it
    /// does not conflict with the flag, so operators and agents can pass it to members.
    let autoClientThreads: String?
    private let table: [Flag]
    private var file: ConfigFile?

    /// Reads Go's flag syntax: one or two dashes, `-name=value` or `-name value`, a boolean may
    /// stand alone, the last of several wins. Variables fill in what the command line leaves out.
    /// Behind `--` there are only operands. A configuration file replaces flags and variables,
    /// except `--compatibility`, which a file written for etcd does not have.
    package init(
        arguments: [String],
        environment: [String: String],
        table: [Flag] = FlagTable.all,
        takesOperands: Bool = false
    ) throws(Fatal) {
        self.table = table
        autoClientThreads = environment["AUTO_CLIENT_THREADS"]
        try readArguments(arguments, takesOperands)
        let path = nonEmpty("config-file") ?? environment["ETCD_CONFIG_FILE"] ?? ""
        if path.isEmpty || isGiven("help") || isGiven("version") {
            try readVariables(environment)
        } else {
            try readFile(path, environment)
        }
        do throws(Fatal) {
            try checkValues()
        } catch {
            throw located(error)
        }
    }

    /// An error about flags, with the file, line and key if they came from a configuration file.
    package func located(_ error: Fatal) -> Fatal {
        file?.located(error) ?? error
    }

    /// The value of a flag, its default if it was not given.
    package func value(_ name: String) -> String {
        values[name] ?? flag(named: name)?.fallback ?? ""
    }

    package func isOn(_ name: String) -> Bool {
        FlagValue.boolean(value(name)) ?? false
    }

    private func flag(named name: String) -> Flag? {
        table.first { $0.name == name || $0.shorthand == name }
    }

    package func isGiven(_ name: String) -> Bool {
        values[name] != nil
    }

    /// The given value; nil if the flag is absent or empty, both of which select the default.
    package func nonEmpty(_ name: String) -> String? {
        values[name].flatMap { $0.isEmpty ? nil : $0 }
    }

    private mutating func readArguments(
        _ arguments: [String],
        _ takesOperands: Bool
    ) throws(Fatal) {
        var rest = arguments[...]
        while let argument = rest.popFirst() {
            if argument == "--", takesOperands || rest.isEmpty {
                operands += rest
                return
            }
            if takesOperands, !argument.hasPrefix("-") || argument == "-" {
                operands.append(argument)
                continue
            }
            guard argument.hasPrefix("-"), argument != "-", argument != "--" else {
                throw Fatal(
                    .configuration,
                    "'\(argument)' is not a valid flag",
                    remedy: "use --name=value or --name value"
                )
            }
            let body = argument.dropFirst(argument.hasPrefix("--") ? 2 : 1)
            let parts = body.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard let flag = flag(named: String(parts[0])) else {
                throw unknown(String(parts[0]))
            }
            let name = flag.name
            if parts.count == 2 {
                values[name] = String(parts[1])
            } else if case .boolean = flag.kind {
                values[name] = "true"
            } else if let next = rest.popFirst() {
                values[name] = next
            } else {
                throw Fatal(
                    .configuration,
                    "flag needs an argument: -\(name)",
                    remedy: "specify a value"
                )
            }
        }
    }

    private mutating func readVariables(_ environment: [String: String]) throws(Fatal) {
        var byVariable: [String: Flag] = [:]
        for flag in table { byVariable[flag.variable] = flag }
        for name in environment.keys.sorted() where name.hasPrefix("ETCD_") {
            guard let value = environment[name], !value.isEmpty else { continue }
            guard let flag = byVariable[name], flag.name != "version", flag.name != "help" else {
                warnings.append("unrecognized environment variable \(name)")
                continue
            }
            if values[flag.name] != nil {
                throw Fatal(
                    .configuration,
                    "conflicting environment variable \(name) is shadowed by command-line flag "
                        + "--\(flag.name)",
                    remedy: "either unset the variable or remove the flag"
                )
            }
            values[flag.name] = value
        }
    }

    private mutating func readFile(_ path: String, _ environment: [String: String]) throws(Fatal) {
        let read = try ConfigFile(path: path, table: table)
        try readVariables(environment.filter { $0.key == "ETCD_COMPATIBILITY" })
        let compatibility = values["compatibility"]
        var ignored: [String] = []
        for flag in table where flag.name != "config-file" && flag.name != "compatibility" {
            if isGiven(flag.name) { ignored.append("--\(flag.name)") }
            if environment[flag.variable] != nil { ignored.append(flag.variable) }
        }
        if !ignored.isEmpty {
            warnings.append("\(path) takes precedence; ignoring \(ignored.joined(separator: ", "))")
        }
        warnings += read.warnings
        // Unlike the command line, a file may set the listen URLs and advertise the default.
        values = ["advertise-client-urls": flag(named: "advertise-client-urls")?.fallback ?? ""]
        for entry in read.entries { values[entry.flag] = entry.value }
        if let compatibility { values["compatibility"] = compatibility }
        file = read
    }

    private mutating func checkValues() throws(Fatal) {
        for name in values.keys.sorted() {
            guard let flag = flag(named: name), let value = values[name] else { continue }
            if let expected = FlagValue.mismatch(value, flag.kind) {
                throw Fatal(
                    .configuration,
                    "invalid value \"\(value)\" for flag -\(name)",
                    remedy: "expected \(expected)"
                )
            }
            switch flag.effect {
            case .supported: break
            case .none: warnings.append("flag --\(name) has no effect in etcd-member")
            case .lacking(let because):
                if value != flag.fallback && !isSameBoolean(value, flag) {
                    warnings.append("flag --\(name) is ignored: \(because)")
                }
            case .refused(let harmless, let because):
                if value != flag.fallback && !harmless.contains(value)
                    && !isSameBoolean(value, flag)
                {
                    throw Fatal(
                        .configuration,
                        "flag --\(name)=\(value) is not supported by etcd-member",
                        remedy: because
                    )
                }
            }
        }
    }

    private func isSameBoolean(_ value: String, _ flag: Flag) -> Bool {
        guard case .boolean = flag.kind else { return false }
        return FlagValue.boolean(value) == FlagValue.boolean(flag.fallback)
    }

    private func unknown(_ name: String) -> Fatal {
        let hint = FlagTable.nearest(to: name, in: table).map { "did you mean --\($0.name)?" }
        return Fatal(
            .configuration,
            "flag provided but not defined: -\(name)",
            remedy: hint ?? "see --help for the available flags"
        )
    }
}
