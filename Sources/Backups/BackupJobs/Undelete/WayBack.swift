/// The shell command that removes the keys that an `undelete` created, if they are unchanged. It
/// uses etcdctl, because a restored value may be what keeps kube-apiserver from working.
package enum WayBack {
    /// Its arguments are revisions. It deletes the keys that one of them created and last modified.
    private static let deletion: [String] = [
        #"keys=$(\#(listing(RegistryKey.prefix))) || exit; printf "%s\n" "$keys" |"#,
        #"while read -r field _ value; do case $field in \"Key\") key=$value;;"#,
        #"\"CreateRevision\") case " $* " in *" $value "*)"#,
        #"printf "mod(%s) = \"%s\"\n\ndel %s\n\n\n" "$key" "$value" "$key" | etcdctl txn |"#,
        #"grep -q SUCCESS && echo "deleted $key" || echo "kept $key";; esac;; esac; done"#,
    ]

    private static func listing(_ prefix: String) -> String {
        "etcdctl get \(prefix) --prefix --keys-only -w fields"
    }

    /// A volume that is undeleted later relies on its claim, without which its disk may be erased.
    private static func volumeCheck(after revision: Int64) -> [String] {
        [
            "\(listing(RegistryKey.directory(of: "persistentvolumes"))) |",
            #"while read -r field _ value; do [ "$field" != \"CreateRevision\" ] ||"#,
            #"[ "$value" -le \#(revision) ] || exit; done || { echo "nothing was deleted:"#,
            #"a volume that was created since may lose its disk; go back from its undelete first,"#,
            #"or use kubectl" >&2; exit 4; };"#,
        ]
    }

    /// - Parameter revisions: Those of the run's transactions, oldest first.
    package static func command(undoing revisions: [Int64], of objects: [RegistryKey]) -> String {
        let hasClaims = objects.contains { $0.resource == "persistentvolumeclaims" }
        let check: [String] = hasClaims ? volumeCheck(after: revisions.last ?? 0) : []
        let script = (check + deletion).joined(separator: " ")
        return "sh -c '\(script)' sh " + revisions.map { "\($0)" }.joined(separator: " ")
    }
}
