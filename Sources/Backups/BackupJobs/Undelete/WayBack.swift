/// The shell command that removes the keys that an `undelete` created, if they are unchanged. It
/// uses etcdctl, because a restored value may be what keeps kube-apiserver from working.
package enum WayBack {
    /// Its arguments are revisions. It deletes the keys that one of them created and last modified.
    private static let script: String = [
        #"etcdctl get \#(RegistryKey.prefix) --prefix --keys-only -w fields |"#,
        #"while read -r field _ value; do case $field in \"Key\") key=$value;;"#,
        #"\"CreateRevision\") case " $* " in *" $value "*)"#,
        #"printf "mod(%s) = \"%s\"\n\ndel %s\n\n\n" "$key" "$value" "$key" | etcdctl txn |"#,
        #"grep -q SUCCESS && echo "deleted $key" || echo "kept $key";; esac;; esac; done"#,
    ].joined(separator: " ")

    /// - Parameter revisions: Those of the run's transactions.
    package static func command(undoing revisions: [Int64]) -> String {
        "sh -c '\(script)' sh " + revisions.map { "\($0)" }.joined(separator: " ")
    }
}
