package import ArgumentParser

package protocol RestoreTarget: Backend {
    /// Throws if the backend's own arguments conflict with these.
    func validate(_ options: RestoreOptions) throws

    func restore(_ options: RestoreOptions) async throws
}

package struct RestoreCommand<Target: RestoreTarget>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        Target.kind.command(
            "restore",
            "Restore a cluster from a backup, point in time or snapshot.",
            """
            Sets spec.restore and returns; the operator performs the restore. Wait for it with \
            `rollout status`.

            The operator builds new members from the source while the cluster keeps serving. It \
            then stops the old members, starts the new ones with a new cluster ID, and saves the \
            old data. The revision is raised above any that clients have seen. --undo restores \
            the saved data. spec.healing.leases decides whether leases and their keys are deleted.

            With spec.backup.continuous, latest is only seconds old, so use --time or --revision \
            to undo a mistake. If you name no point, the command asks first at a terminal, and \
            warns in a script. --force skips both.

            [local]
            Edits the cluster's spec file. If no operator is running, the restore begins when one \
            starts.

            [kubectl]
            Checks the source in the cluster's work Pod. --from-file uploads a snapshot from this \
            machine to that Pod. A cluster without a backup store gets the Pod and its volume for \
            the purpose, even with --plan.

            Embedded members get data that has authentication enabled only if spec.auth says what \
            to do with it.

            With --only-prefix, this command instead restores the keys under each prefix as \
            ordinary writes to the running cluster, and deletes those that did not exist at that \
            point in time. Keys that have a lease or are written during the restore are skipped. \
            The spec is not edited, and --undo cannot revert it. --missing-only does the same, \
            but only for keys that are absent now, so later writes stay.

            EXAMPLES
              # Preview a restore of the latest backup, then run it
              etcd-operator restore quickstart --plan
              etcd-operator restore quickstart

              # Restore a specific backup
              etcd-operator restore quickstart --to full-20261122-101500-1f2e3d4c

              # Restore to a point in time or a revision
              etcd-operator restore quickstart --time 2026-11-22T10:15:00Z
              etcd-operator restore quickstart --time 5m
              etcd-operator restore quickstart --revision 123456

              # Restore one prefix without downtime
              etcd-operator restore quickstart --only-prefix /app/ --revision 123456

              # Undo a deletion, and keep what was written since
              etcd-operator restore quickstart --missing-only --only-prefix /app/ --time 5m

              # Load one prefix from a snapshot file
              etcd-operator restore quickstart --only-prefix /app/ --from-file other.db

              # Restore an etcd snapshot file, which may be compressed
              etcd-operator restore quickstart --from-file before.db
              etcd-operator restore quickstart --from-url https://example.com/before.db.gz
              xz -dc before.db.xz | etcd-operator restore quickstart --from-file -

              # Undo the last restore
              etcd-operator restore quickstart --undo
            """
        )
    }

    @OptionGroup var options: RestoreOptions
    @OptionGroup var target: Target

    package init() {}

    package func validate() throws { try target.validate(options) }

    package func run() async throws { try await target.restore(options) }
}
