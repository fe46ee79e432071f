extension FlagTable {
    static let files: [Flag] = [
        Flag(
            "config-file",
            .text,
            "",
            "Path to a configuration file in etcd's YAML format; it replaces all other flags."
        ),
        Flag("wal-dir", .text, "", "Path to a dedicated directory for the write-ahead log."),
        Flag(
            "unsafe-no-fsync",
            .boolean,
            "false",
            "Disable fsync. A power loss then loses acknowledged writes or corrupts the data."
        ),
        Flag(
            "log-outputs",
            .text,
            "default",
            "Log destinations, comma-separated: stderr (default), stdout, files or systemd/journal."
        ),
        Flag("enable-log-rotation", .boolean, "false", "Rotate the one file in --log-outputs."),
        Flag(
            "log-rotation-config-json",
            .text,
            #"{"maxsize": 100, "maxage": 0, "maxbackups": 0}"#,
            "Size in MiB at which to rotate, and days and number of old files to keep (0: all)."
        ),
    ]
}
